/* SPDX-License-Identifier: MIT
 *
 * keep.c: old backups go; see backup.h. Later ones go on from them, so what those need is put
 * together into one whole backup first, from the files alone: the volume is not read. That writes
 * as much as the whole one has, so it waits until there is something to gain. Where the target has
 * no space for a second full backup, only the incremental ones are merged, into one that is based
 * on the full one.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "backup/chain.h"
#include "core/base/assert.h"

#define WORTH 4u /* old changes take this part of the whole one */

struct merging {
    struct archive_out *out;
    bool changes; /* the result is incremental: the full backup stays */
    uint64_t ino, items, bytes;
};

static enum err put(void *ctx, const struct backup_record *record)
{
    struct merging *merging = ctx;
    merging->items += record->kind == BACKUP_ITEM;
    return archive_put(merging->out, record);
}

static enum err put_data(void *ctx, uint64_t offset, struct bytes bytes)
{
    struct merging *merging = ctx;
    merging->bytes += bytes.len;
    return archive_put(merging->out, &(struct backup_record){.kind = BACKUP_DATA,
                                                             .ino = merging->ino,
                                                             .offset = offset,
                                                             .data = bytes});
}

/* What the next backup is to look at, and whoever restores is told of, stays the same. */
static enum err put_again(const struct chain *chain, struct merging *merging)
{
    uint32_t count;
    const uint64_t *inos = archive_again(chain->archives[0], &count);
    return archive_put_again(merging->out, inos, count);
}

static enum err put_files(struct chain *chain, struct merging *merging)
{
    const struct tree *tree = &chain->tree;
    const struct chain_reader reader = {put_data, merging};
    enum err err = OK;
    for (uint32_t i = 0; i < tree->file_count && err == OK; i++) {
        const struct tree_node *node = tree->files[i];
        if ((node->item.attr.mode & 0170000u) != 0100000u)
            continue;
        merging->ino = node->item.attr.ino;
        err = merging->changes ? chain_changed_data(chain, node, chain->count - 1, &reader)
                               : chain_data(chain, node, &reader);
        if (err == ERR_CORRUPT && node->torn)
            err = OK;
    }
    return err == OK ? put_again(chain, merging) : err;
}

static enum err put_inode(const struct chain *chain, const struct tree_node *node,
                          struct merging *merging)
{
    bool unchanged = merging->changes && node->age == chain->count - 1;
    return unchanged ? OK : bt_tell(node, put, merging);
}

static enum err put_tree(struct chain *chain, struct merging *merging)
{
    const struct tree *tree = &chain->tree;
    struct backup_record begin = {.kind = BACKUP_BEGIN,
                                  .begin = *archive_begin(chain->archives[0])};
    memset(begin.begin.after, 0, sizeof begin.begin.after);
    if (merging->changes)
        memcpy(begin.begin.after, archive_begin(chain->archives[chain->count - 1])->id, BACKUP_ID);
    enum err err = archive_put(merging->out, &begin);
    for (uint32_t i = 0; i < tree->dir_count && err == OK; i++)
        err = put_inode(chain, tree->dirs[i], merging);
    for (uint32_t i = 0; i < tree->file_count && err == OK; i++)
        err = put_inode(chain, tree->files[i], merging);
    return err == OK ? put_files(chain, merging) : err;
}

/* What lies in a directory that could not be read has no name here; later backups need it. */
static bool lacks_names(const struct tree *tree)
{
    for (uint32_t i = 0; i < tree->dir_count; i++)
        if (tree->dirs[i]->torn)
            return true;
    return false;
}

struct keeping {
    struct target *target;
    struct shelf shelf;
    struct seal_secret *secret;
    struct store_error *error;
};

/* The i-th is a full backup from now on or, with `changes`, is based directly on the full one. It
 * has the name and the place that it had. AGAIN: that one had better stay as it is. */
static enum err merge(struct keeping *k, uint32_t i, bool changes)
{
    struct chain chain;
    struct merging merging = {.changes = changes};
    struct shelved *merged = &k->shelf.list[i];
    uint8_t base[BACKUP_ID];
    enum err err = chain_open(&k->shelf, i, k->secret, &chain, k->error);
    if (err != OK)
        return err;
    const uint8_t *head = archive_head(chain.archives[0]);
    memcpy(base, archive_begin(chain.archives[chain.count - 1])->id, sizeof base);
    err = bt_reach(&chain.tree, "");
    if (err == OK && (lacks_names(&chain.tree) || (changes && chain.count <= 2)))
        err = ERR_AGAIN;
    if (err == OK)
        err = target_begin(k->target, k->error);
    if (err == OK)
        err = archive_create(
            &(struct archive_out_options){.fd = k->target->fd, .secret = k->secret, .like = head},
            &merging.out);
    if (err == OK)
        err = put_tree(&chain, &merging);
    if (err == OK)
        err = archive_finish(merging.out, merging.items, merging.bytes);
    archive_out_free(merging.out);
    chain_free(&chain);
    if (err == OK)
        err = target_finish(k->target, &merged->begin, merged->path, k->error);
    target_abort(k->target);
    if (err != OK)
        return err_say(k->error, err, "old backups could not be merged (%s); all are still there.",
                       target_err_text(err));
    merged->whole = !changes;
    memcpy(merged->begin.after, base, sizeof base);
    return OK;
}

static bool worth_while(const struct shelf *shelf, uint32_t first, uint32_t last, uint32_t keep)
{
    uint64_t changes = 0;
    for (uint32_t i = first + 1; i <= last; i++)
        changes += shelf->list[i].size;
    return last - first >= keep || changes >= shelf->list[first].size / WORTH;
}

/* Merges what the i-th needs. A damaged chain is left alone until all of it is old enough to go. */
static enum err shorten_chain(struct keeping *k, uint32_t i, uint32_t keep)
{
    uint32_t first;
    if (shelf_chain(&k->shelf, i, &first, NULL) != OK || first == i ||
        !worth_while(&k->shelf, first, i, keep))
        return OK;
    enum err err = merge(k, i, false);
    if (err == ERR_NOSPC)
        err = merge(k, i, true);
    return err == ERR_AGAIN || err == ERR_CORRUPT ? OK : err;
}

/* SH2. The newest first: those that an interruption leaves can be restored. */
static enum err remove_old(struct keeping *k, uint32_t last)
{
    bool *needed = zarray(k->shelf.count, sizeof *needed);
    enum err err = OK;
    shelf_mark_needed(&k->shelf, last, needed);
    for (uint32_t i = last; i-- > 0 && err == OK;)
        if (!needed[i])
            err = target_remove(k->target, &k->shelf.list[i], k->error);
    free(needed);
    return err;
}

/* The oldest of the `keep` newest backups; those that only hold a snapshot do not count. */
static uint32_t oldest_kept(const struct shelf *shelf, uint32_t keep)
{
    for (uint32_t i = shelf->count; i-- > 0;)
        if (!shelf->list[i].begin.snapshot && --keep == 0)
            return i;
    return 0;
}

/* Merging loses all earlier states, so it ends at the oldest snapshot of a backup that stays. */
static uint32_t oldest_state(const struct shelf *shelf, uint32_t kept)
{
    uint32_t oldest = kept;
    for (uint32_t i = kept; i < shelf->count; i++) {
        const uint32_t number = shelf->list[i].first_snapshot;
        if (number && shelf_in_chain(shelf, i, number) < oldest)
            oldest = shelf_in_chain(shelf, i, number);
    }
    return oldest;
}

static enum err keep_once(struct keeping *k, uint32_t keep, bool merges)
{
    enum err err = shelf_read(k->target->dir, k->secret, &k->shelf, k->error);
    const uint32_t last = err == OK ? oldest_kept(&k->shelf, keep) : 0;
    if (last) {
        const struct verifying how = {.secret = k->secret, .verified = &k->target->verified};
        err = backup_verify_chain(&k->shelf, k->shelf.count - 1, &how, k->error); /* SH2 */
        if (err == OK && merges)
            err = shorten_chain(k, oldest_state(&k->shelf, last), keep);
        if (err == OK)
            err = remove_old(k, last);
        for (uint32_t i = 0; i < last && merges && err == OK; i++)
            if (shelf_ends_history(&k->shelf, i, k->shelf.count))
                shelf_say_spared(k->shelf.list[i].path);
    }
    shelf_free(&k->shelf);
    return err;
}

enum err keep_newest(struct target *target, uint32_t keep, struct seal_secret *secret,
                     struct store_error *error)
{
    struct keeping k = {.target = target, .secret = secret, .error = error};
    enum err err = keep_once(&k, keep, false); /* so that merging can use the space */
    return err == OK ? keep_once(&k, keep, true) : err;
}

uint64_t keep_removable(const struct target *target, struct seal_secret *secret)
{
    struct shelf shelf;
    struct store_error ignored;
    uint64_t bytes = 0;
    if (shelf_read(target->dir, secret, &shelf, &ignored) != OK)
        return 0;
    bool *needed = zarray(shelf.count + 1, sizeof *needed);
    shelf_mark_needed(&shelf, shelf.count - 1, needed);
    for (uint32_t i = 0; i < shelf.count; i++)
        bytes += needed[i] ? 0 : shelf.list[i].size;
    free(needed);
    shelf_free(&shelf);
    return bytes;
}
