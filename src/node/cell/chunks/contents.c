/* SPDX-License-Identifier: MIT
 *
 * contents.c: see contents.h.
 */
#include "node/cell/chunks/contents.h"

#include <errno.h>
#include <fts.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "node/cell/chunks/generation.h"
#include "node/journal.h"
#include "node/quarantine.h"

/* Removes empty directories until it meets a copy. False: it has met one, or an error. */
static bool prune(const char *disk)
{
    char root[COPY_PATH_MAX], *roots[] = {root, NULL};
    snprintf(root, sizeof root, "%s/chunks", disk);
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    bool empty = walk != NULL;
    for (const FTSENT *at; empty && (at = fts_read(walk));) {
        if (at->fts_info == FTS_DP)
            empty = rmdir(at->fts_path) == 0 || at->fts_level == 0;
        else /* the label lies at the first level */
            empty = at->fts_info == FTS_D || (at->fts_level < 2 && at->fts_info != FTS_DNR);
    }
    if (walk)
        fts_close(walk);
    return empty;
}

/* --- quarantine --- */

static enum err begin_entry(const struct copy_files *disk, char data[COPY_ROOT_MAX])
{
    const struct quarantine_item item = {.kind = QUARANTINE_CHUNKS,
                                         .uuid = disk->volume,
                                         .reason =
                                             "another state of the volume may need these chunks"};
    struct quarantine_entry entry;
    if (strlen(disk->disk) + 64 > COPY_ROOT_MAX)
        return ERR_LIMIT;
    enum err err = quarantine_begin(disk->disk, &item, &entry, NULL);
    if (err != OK)
        return err;
    INVARIANT(strlen(entry.data) < COPY_ROOT_MAX);
    memcpy(data, entry.data, strlen(entry.data) + 1);
    journal("quarantine: %s keeps chunks on %s that their volume does not list", entry.id,
            disk->disk);
    return OK;
}

/* No copy can enter once data/ is gone, so the purge deletes only the description. */
static void end_if_empty(const struct copy_files *disk, const struct copy_files *entry)
{
    if (!prune(entry->disk) || rmdir(entry->disk) != 0)
        return;
    char *path = allocated(strdup(entry->disk));
    *strrchr(path, '/') = '\0';
    quarantine_purge(disk->disk, strrchr(path, '/') + 1, ERASE_REDUNDANT, NULL);
    free(path);
}

const struct copy_quarantine_ops disk_quarantine_ops = {begin_entry, end_if_empty};

/* --- whole volumes, and whole disks --- */

bool disk_has_volume(const struct copy_files *disk)
{
    struct copy_list list = {0};
    (void)copy_list(disk, &list);
    free(list.names);
    return list.count > 0;
}

void disk_purge_volume(const char *home, const struct copy_files *disk)
{
    const struct quarantine_item item = {.kind = QUARANTINE_CHUNKS,
                                         .uuid = disk->volume,
                                         .reason = "an outdated home has purged the volume"};
    struct store_error error = {""};
    char uuid[33], path[COPY_PATH_MAX];
    hex_print(disk->volume, sizeof disk->volume, uuid);
    snprintf(path, sizeof path, "%s/chunks/%s", disk->disk, uuid);
    if (copy_disk_present(disk) != OK || access(path, F_OK) != 0) /* DK1 */
        return;
    char gone[COPY_PATH_MAX + 8]; /* the volume may move back here while this is being erased */
    snprintf(gone, sizeof gone, "%s.gone", path);
    if (data_disk_may_erase(disk_generation_read(home, disk)))
        quarantine_erase(rename(path, gone) == 0 ? gone : path, ERASE_REQUESTED);
    else if (quarantine_put(disk->disk, &item, path, path + strlen(disk->disk) + 1, &error) != OK)
        journal_error("%s", error.text);
}

bool disk_unlabel(const char *home, const struct copy_files *disk)
{
    char path[COPY_PATH_MAX];
    snprintf(path, sizeof path, "%s/quarantine", disk->disk);
    if (!prune(disk->disk) || (rmdir(path) != 0 && errno != ENOENT))
        return false;
    disk_generation_remove(home, disk);
    copy_label_path(disk, path);
    return quarantine_erase(path, ERASE_REQUESTED) == OK && prune(disk->disk);
}
