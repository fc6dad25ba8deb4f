/* SPDX-License-Identifier: MIT
 *
 * restore_snapshots.c: see restore_snapshots.h.
 */
#include "cli/restore_snapshots.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/hint.h"
#include "backup/backup.h"
#include "backup/replay.h"
#include "backup/snapshots.h"
#include "core/base/assert.h"

#define SNAPSHOTS ".snapshots"
#define START_OVER                                                                     \
    "Delete the volume's files and snapshots, or the volume, and repeat the command; " \
    "--files-only restores no snapshots."

/* BS2 */
static json_t *snapshots_of(const struct backup_begin *begin)
{
    return begin->snapshot ? json_array() : snapshots_saved(begin->settings);
}

/* The volume's own schedule may have taken a snapshot of that name. */
bool restore_take_snapshot(const char *dir, const char *name)
{
    char path[sizeof SNAPSHOTS + FS_NAME_MAX + 1];
    const int top = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    snprintf(path, sizeof path, SNAPSHOTS "/%s", name);
    backup_progress(NULL);
    errno = EINVAL;
    bool taken = !strchr(name, '/') && top >= 0 && fsync(top) == 0 && mkdirat(top, path, 0700) == 0;
    if (!taken && errno == EEXIST) {
        snprintf(path, sizeof path, SNAPSHOTS "/%.246s.restored", name);
        taken = mkdirat(top, path, 0700) == 0;
        if (taken)
            complain("the volume has a snapshot '%s' already, so the restored one is '%s'", name,
                     path + sizeof SNAPSHOTS);
    }
    if (!taken)
        complain("the snapshot '%s' cannot be taken: %s", name, strerror(errno));
    if (top >= 0)
        close(top);
    return taken;
}

static void free_chain(struct chain *chain)
{
    if (chain)
        chain_free(chain);
    free(chain);
}

/* NULL, after saying why. It is later than `before`, and earlier than `goal`. */
static struct chain *open_snapshot(const struct restore_origin *origin, const json_t *snapshot,
                                   const struct chain *before, const struct chain *goal)
{
    struct store_error error = {"its backup is missing or damaged."};
    struct chain *chain = zalloc(sizeof *chain);
    const uint32_t i = shelf_in_chain(origin->shelf, origin->backup, snapshot_backup(snapshot));
    if (i < origin->shelf->count &&
        chain_open(origin->shelf, i, origin->secret, chain, &error) == OK &&
        bt_reach(&chain->tree, "") == OK && chain->tree.dir_count && chain->count < goal->count &&
        (!before || before->count < chain->count))
        return chain;
    backup_progress(NULL);
    complain("the snapshot '%s' cannot be restored: %s", snapshot_name(snapshot), error.text);
    free_chain(chain);
    return NULL;
}

static enum err restore_state(struct restore *r, const struct chain *before,
                              struct store_error *error)
{
    r->bytes = 0;
    if (!before)
        return restore_run(r, error);
    enum err err = replay_run(r, before, error);
    if (err == OK)
        return OK;
    const struct store_error why = *error;
    return err_say(error, err, "the restore is incomplete: %.300s " START_OVER,
                   offsite_failure(r->chain->offsite) ? offsite_failure(r->chain->offsite)
                                                      : why.text);
}

bool restore_can_take_snapshots(const char *dir)
{
    char path[HOME_PATH_MAX + sizeof SNAPSHOTS];
    snprintf(path, sizeof path, "%s/" SNAPSHOTS, dir);
    return access(path, F_OK) == 0;
}

enum err restore_with_snapshots(struct restore *r, const struct restore_origin *origin, bool *lost,
                                struct store_error *error)
{
    struct chain *goal = r->chain, *before = NULL;
    json_t *snapshots = snapshots_of(archive_begin(goal->archives[0]));
    size_t count = json_array_size(snapshots), taken = 0;
    enum err err = OK;
    const bool is_possible =
        origin->shelf && goal->tree.dir_count && restore_can_take_snapshots(r->dir);
    r->goal = goal;
    for (size_t i = 0; is_possible && i < count && err == OK && !offsite_failure(goal->offsite);
         i++) {
        const json_t *snapshot = json_array_get(snapshots, i);
        r->chain = open_snapshot(origin, snapshot, before, goal);
        if (!r->chain)
            continue;
        r->total = before ? 0 : restore_total(&r->chain->tree);
        err = restore_state(r, before, error);
        taken += err == OK && restore_take_snapshot(r->dir, snapshot_name(snapshot));
        if (err == OK)
            replay_expect(r->dir);
        free_chain(before);
        before = r->chain;
    }
    r->chain = goal;
    r->total = before ? 0 : restore_total(&goal->tree);
    if (err == OK)
        err = restore_state(r, before, error);
    if (before)
        r->bytes = restore_total(&goal->tree);
    r->snapshots = taken;
    *lost = taken < count;
    if (err == OK && *lost)
        complain("%zu of %zu snapshots were not restored%s", count - taken, count,
                 is_possible ? "" : ": this volume cannot take any");
    free_chain(before);
    json_decref(snapshots);
    return err;
}

void restore_mention_snapshots(const struct restore *r)
{
    json_t *snapshots = snapshots_of(archive_begin(r->chain->archives[0]));
    if (json_array_size(snapshots))
        fprintf(stderr,
                "pactfs: the backup also has %zu snapshots, which only an empty volume gets; "
                "--snapshot NAME restores the files of one\n",
                json_array_size(snapshots));
    json_decref(snapshots);
}

int restore_check_not_between(const char *dir)
{
    char path[HOME_PATH_MAX + sizeof REPLAY_HOLD];
    snprintf(path, sizeof path, "%s/" REPLAY_HOLD, dir);
    if (access(path, F_OK) != 0) /* RP1 */
        return EXIT_DONE;
    return complain("a restore into %s was interrupted between two snapshots. " START_OVER,
                    shell_word(dir));
}

int restore_choose_snapshot(struct restore_origin *origin, const char *name)
{
    const struct shelf *shelf = origin->shelf;
    const struct shelved *chosen = &shelf->list[origin->backup];
    struct store_error error = {""};
    struct archive *archive;
    enum err err = shelf_open(chosen, origin->secret, &archive);
    if (err != OK)
        return complain_error(&error, shelf_say_unread(chosen, err, &error));
    json_t *snapshots = snapshots_saved(archive_begin(archive)->settings);
    uint32_t found = shelf->count;
    for (size_t i = 0; i < json_array_size(snapshots); i++)
        if (strcmp(snapshot_name(json_array_get(snapshots, i)), name) == 0)
            found = shelf_in_chain(shelf, origin->backup,
                                   snapshot_backup(json_array_get(snapshots, i)));
    json_decref(snapshots);
    archive_free(archive);
    if (found == shelf->count)
        return complain("backup %u has no snapshot '%s'. pactfs backup list shows the snapshots, "
                        "and --at chooses an earlier backup",
                        chosen->begin.number, name);
    origin->backup = found;
    return EXIT_DONE;
}
