/* SPDX-License-Identifier: MIT
 *
 * keep.c: old backups go; see backup.h. Later ones go on from them, so what those need is put
 * together into one whole backup first, from the files alone: the volume is not read. That writes
 * as much as the whole one has, so it waits until there is something to gain.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/backup.h"
#include "backup/chain.h"

#define WORTH 4u /* old changes take this part of the whole one */

struct merging {
    struct archive_out *out;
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
    enum err err = OK;
    for (uint32_t i = 0; i < count && err == OK; i++)
        err = archive_put(merging->out, &(struct backup_record){
                                            .kind = BACKUP_AGAIN, .numbers = &inos[i], .count = 1});
    return err;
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
        err = chain_data(chain, node, &reader);
        if (err == ERR_CORRUPT && node->torn)
            err = OK;
    }
    return err == OK ? put_again(chain, merging) : err;
}

static enum err put_tree(struct chain *chain, struct merging *merging)
{
    const struct tree *tree = &chain->tree;
    struct backup_record begin = {.kind = BACKUP_BEGIN,
                                  .begin = *archive_begin(chain->archives[0])};
    memset(begin.begin.after, 0, sizeof begin.begin.after);
    enum err err = archive_put(merging->out, &begin);
    for (uint32_t i = 0; i < tree->dir_count && err == OK; i++)
        err = bt_tell(tree->dirs[i], put, merging);
    for (uint32_t i = 0; i < tree->file_count && err == OK; i++)
        err = bt_tell(tree->files[i], put, merging);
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

/* The i-th is whole from now on: it has the name and the place that it had. AGAIN: that one had
 * better stay as it is. */
static enum err make_whole(struct target *target, const struct shelf *shelf, uint32_t i,
                           struct seal_secret *secret, struct store_error *error)
{
    struct chain chain;
    struct merging merging = {0};
    enum err err = chain_open(shelf, i, secret, &chain, error);
    if (err != OK)
        return err;
    const uint8_t *head = archive_head(chain.archives[0]);
    err = bt_reach(&chain.tree, "");
    if (err == OK && lacks_names(&chain.tree)) {
        chain_free(&chain);
        return ERR_AGAIN;
    }
    if (err == OK)
        err = target_begin(target, error);
    if (err == OK)
        err = archive_create(
            &(struct archive_out_options){.fd = target->fd, .secret = secret, .like = head},
            &merging.out);
    if (err == OK)
        err = put_tree(&chain, &merging);
    if (err == OK)
        err = archive_finish(merging.out, merging.items, merging.bytes);
    archive_out_free(merging.out);
    chain_free(&chain);
    if (err == OK)
        return target_finish(target, &shelf->list[i].begin, shelf->list[i].path, error);
    target_abort(target);
    return err_say(error, err, "old backups could not be put together (%s); all are still there.",
                   err_text(err));
}

static bool worth_while(const struct shelf *shelf, uint32_t first, uint32_t last, uint32_t keep)
{
    uint64_t changes = 0;
    for (uint32_t i = first + 1; i <= last; i++)
        changes += shelf->list[i].size;
    return last - first >= keep || changes >= shelf->list[first].size / WORTH;
}

/* SH2. The newest first: those that an interruption leaves can be restored. */
static enum err remove_old(const struct shelf *shelf, uint32_t last, struct store_error *error)
{
    uint32_t needed = last, first;
    for (uint32_t i = last; i < shelf->count; i++)
        if (shelf_chain(shelf, i, &first, NULL) == OK && first < needed)
            needed = first;
    for (uint32_t i = needed; i-- > 0;)
        if (unlink(shelf->list[i].path) != 0)
            return err_say(error, ERR_IO, "%.300s cannot be removed: %s.", shelf->list[i].path,
                           strerror(errno));
    return OK;
}

enum err keep_newest(struct target *target, uint32_t keep, struct seal_secret *secret,
                     struct store_error *error)
{
    struct shelf shelf;
    uint32_t first = 0;
    enum err merged = OK, err = shelf_read(target->dir, secret, &shelf, error);
    if (err != OK)
        return err;
    uint32_t last = shelf.count > keep ? shelf.count - keep : 0;
    if (last > 0)
        err = shelf_chain(&shelf, last, &first, error);
    if (err == OK && last > first && worth_while(&shelf, first, last, keep)) {
        merged = make_whole(target, &shelf, last, secret, error);
        shelf.list[last].whole = merged == OK;
    }
    if (err == OK) /* also where that failed: there may be others that nothing goes on from */
        err = remove_old(&shelf, last, error);
    shelf_free(&shelf);
    return err != OK || merged == ERR_AGAIN ? err : merged; /* AGAIN: it waits for the next */
}
