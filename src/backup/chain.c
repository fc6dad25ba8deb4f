/* SPDX-License-Identifier: MIT
 *
 * chain.c: see chain.h.
 *
 * Law
 *   CN1  Of each byte the newest backup that has it counts.
 *   CN2  A backup keeps data in units of 4096 bytes; only the end of a file cuts one short, and
 *        what was behind it then is zeros.
 *   CN3  A file is damaged if an older backup supplies bytes that a damaged frame of a newer one
 *        may have replaced.
 */
#include "backup/chain.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/backup/resume.h"
#include "core/base/assert.h"
#include "core/base/grow.h"

#define LINKS_MAX (2 * SHELF_LINKS_MAX) /* the last run may have added many snapshots */

/* --- opening --- */

/* Up to the first data. */
static enum err load(struct chain *chain, struct archive *archive)
{
    struct backup_record record = {.kind = BACKUP_BEGIN};
    enum err err = OK;
    while (err == OK && record.kind < BACKUP_DATA && !archive_is_past_metadata(archive)) {
        err = archive_next(archive, &record);
        if (err == OK)
            err = bt_add(&chain->tree, &record);
    }
    if (err == OK && record.kind >= BACKUP_DATA)
        archive_back(archive);
    return err == ERR_DECODE ? ERR_CORRUPT : err;
}

static void note_torn(struct chain *chain, const struct archive *archive)
{
    uint32_t count;
    const uint64_t *inos = archive_again(archive, &count);
    for (uint32_t i = 0; i < count; i++) {
        struct tree_node *node = bt_find(&chain->tree, inos[i]);
        if (node && node->age == chain->tree.age)
            node->torn = true;
    }
}

static void append(struct chain *chain, struct archive *archive)
{
    chain->archives = grow(chain->archives, chain->count, &chain->room, sizeof(struct archive *));
    chain->archives[chain->count++] = archive;
}

/* Only their data counts (core/backup/resume.h). */
static enum err add_resumed(struct chain *chain, const struct shelf *shelf, uint32_t i,
                            struct seal_secret *secret)
{
    const struct backup_resumes *link = &shelf->list[i].begin.resumes;
    for (uint32_t count = 0; link->size; count++) {
        struct archive *upload;
        enum err err = count < RESUME_UPLOADS_MAX
                           ? shelf_open_resumed(shelf, i, link, secret, &upload)
                           : ERR_CORRUPT;
        if (err != OK)
            return err;
        append(chain, upload);
        bt_older(&chain->tree);
        link = &archive_begin(upload)->resumes;
    }
    return OK;
}

static enum err add(struct chain *chain, const struct shelf *shelf, uint32_t i,
                    struct seal_secret *secret)
{
    struct archive *archive;
    enum err err = shelf_open(&shelf->list[i], secret, &archive);
    if (err != OK)
        return err;
    append(chain, archive);
    err = archive_index(archive);
    if (err == OK)
        err = archive_rewind(archive);
    if (err == OK)
        err = load(chain, archive);
    if (err == OK)
        note_torn(chain, archive);
    bt_older(&chain->tree);
    return err == OK ? add_resumed(chain, shelf, i, secret) : err;
}

enum err chain_open(const struct shelf *shelf, uint32_t i, struct seal_secret *secret,
                    struct chain *out, struct store_error *error)
{
    uint32_t first, links = 0;
    *out = (struct chain){.offsite = shelf->offsite};
    bt_init(&out->tree);
    enum err err = shelf_chain(shelf, i, &first, error);
    for (uint32_t k = i; err == OK; k = shelf_before(shelf, k)) {
        const char *path = shelf->list[k].path;
        if (++links > LINKS_MAX)
            err = err_say(error, ERR_LIMIT, "%.300s depends on too many earlier backups.", path);
        else if ((err = add(out, shelf, k, secret)) != OK)
            shelf_say_unread(&shelf->list[k], err, error);
        if (k == first)
            break;
    }
    if (err != OK)
        chain_free(out);
    return err;
}

enum err chain_open_pipe(int fd, struct seal_secret *secret, struct chain *out,
                         struct store_error *error)
{
    static const uint8_t zero[BACKUP_ID];
    *out = (struct chain){0};
    bt_init(&out->tree);
    struct archive *archive;
    enum err err = archive_open(fd, secret, &archive);
    if (err == ERR_ACCES)
        return err_say(error, err, "the backup is encrypted%s.",
                       secret ? " with another key or passphrase"
                              : "; name the key file with --key, or give --encrypt to be asked for "
                                "the passphrase");
    if (err == ERR_PERM)
        return err_say(error, err,
                       "the backup is not encrypted, so it cannot be authenticated. To use it "
                       "anyway, leave out --key and --encrypt.");
    if (err != OK)
        return err_say(error, err, "that is no backup that can be read: %s.", err_text(err));
    append(out, archive);
    if (memcmp(archive_begin(archive)->after, zero, BACKUP_ID) != 0 ||
        archive_begin(archive)->resumes.size)
        err = err_say(error, ERR_USAGE,
                      "this backup is incremental, and needs an earlier one. Put both as files "
                      "into a directory, and restore from there.");
    if (err == OK && (err = load(out, out->archives[0])) != OK)
        err_say(error, err, "the backup is damaged or truncated: %s.", err_text(err));
    if (err != OK)
        chain_free(out);
    return err;
}

static enum err add_record(void *tree, const struct backup_record *record)
{
    return bt_add(tree, record);
}

void chain_continue(struct chain *chain, const struct chain *before)
{
    const struct tree *old = &before->tree;
    chain->passed = before->count + before->passed;
    bt_older(&chain->tree);
    for (uint32_t i = 0; i < old->dir_count; i++)
        INVARIANT(bt_tell(old->dirs[i], add_record, &chain->tree) == OK);
    for (uint32_t i = 0; i < old->file_count; i++)
        INVARIANT(bt_tell(old->files[i], add_record, &chain->tree) == OK);
}

void chain_free(struct chain *chain)
{
    for (uint32_t i = 0; i < chain->count; i++)
        archive_free(chain->archives[i]);
    bt_free(&chain->tree);
    spans_free(&chain->spans);
    free(chain->archives);
    chain->archives = NULL;
    chain->count = chain->room = 0;
}

/* --- data --- */

/* CN2 */
static uint64_t end_of_unit(uint64_t offset)
{
    return (offset + BACKUP_UNIT - 1) / BACKUP_UNIT * BACKUP_UNIT;
}

static enum err give(struct chain *chain, const struct backup_record *record,
                     const struct chain_reader *reader)
{
    uint64_t end = record->offset + record->data.len;
    uint64_t full = end_of_unit(end);
    struct span part;
    enum err err = OK;
    while (err == OK && spans_take(&chain->spans, record->offset, full, &part)) {
        uint64_t to = part.to < end ? part.to : end;
        if (part.from < to)
            err = reader->each(reader->ctx, part.from,
                               (struct bytes){record->data.data + (part.from - record->offset),
                                              (size_t)(to - part.from)});
    }
    return err;
}

/* One damaged frame takes no more with it than is in it. */
static enum err next(struct chain *chain, struct archive *archive, struct backup_record *record)
{
    enum err err;
    while ((err = archive_next(archive, record)) == ERR_CORRUPT || err == ERR_IO) {
        chain->has_met_damage = true;
        if (archive_pass_damage(archive) != OK)
            return err;
    }
    return err;
}

/* Data before `offset` is not needed. */
static enum err give_all(struct chain *chain, uint64_t ino, uint64_t offset,
                         const struct chain_reader *reader)
{
    struct archive *archive = chain->archives[chain->giving];
    struct backup_record record;
    const enum err skipped = archive_skip_within(archive, ino, offset);
    if (skipped != OK)
        return skipped;
    chain->has_met_damage |= archive_lost_data(archive, ino);
    for (;;) {
        enum err err = next(chain, archive, &record);
        if (err != OK)
            return err == ERR_NOENT ? OK : err;
        if (record.kind != BACKUP_DATA || record.ino > ino) {
            archive_back(archive);
            return OK;
        }
        err = record.ino == ino ? give(chain, &record, reader) : archive_skip_to(archive, ino);
        if (err != OK)
            return err;
    }
}

static bool lacks_data(const struct chain *chain)
{
    return spans_remain(&chain->spans);
}

static void begin_file(struct chain *chain, const struct tree_node *node)
{
    spans_clear(&chain->spans);
    bt_spans(node, &chain->spans);
    chain->giving = node->age;
    chain->has_met_damage = false;
}

/* From `offset` in the backup that is giving, and from the older ones among the `count` newest. */
static enum err give_file(struct chain *chain, uint64_t ino, uint64_t offset, uint32_t count,
                          const struct chain_reader *reader)
{
    bool outdated = false;
    enum err err = OK;
    for (; chain->giving < count && err == OK && lacks_data(chain); chain->giving++, offset = 0) {
        err = give_all(chain, ino, offset, reader); /* CN1 */
        outdated |=
            lacks_data(chain) && archive_lost_data(chain->archives[chain->giving], ino); /* CN3 */
    }
    return err == OK && outdated ? ERR_CORRUPT : err;
}

static enum err give_rest(struct chain *chain, const struct tree_node *node, uint64_t offset,
                          const struct chain_reader *reader)
{
    enum err err = give_file(chain, node->item.attr.ino, offset, chain->count, reader);
    return err == OK && (lacks_data(chain) || node->torn) ? ERR_CORRUPT : err;
}

enum err chain_data(struct chain *chain, const struct tree_node *node,
                    const struct chain_reader *reader)
{
    begin_file(chain, node);
    return give_rest(chain, node, 0, reader);
}

enum err chain_resume_data(struct chain *chain, const struct tree_node *node,
                           const struct chain_position *from, const struct chain_reader *reader)
{
    begin_file(chain, node);
    for (const struct span *given = from->given; given < from->given + from->count; given++)
        for (struct span part;
             spans_take(&chain->spans, given->from, end_of_unit(given->to), &part);)
            continue;
    chain->giving += from->age < chain->count ? from->age : chain->count;
    return give_rest(chain, node, from->given[from->count - 1].to, reader);
}

enum err chain_changed_data(struct chain *chain, const struct tree_node *node, uint32_t newest,
                            const struct chain_reader *reader)
{
    begin_file(chain, node);
    return give_file(chain, node->item.attr.ino, 0, newest, reader);
}

/* --- the end of a pipe --- */

enum err chain_finish_pipe(struct chain *chain, void (*torn)(void *ctx, struct tree_node *node),
                           void *ctx, struct store_error *error)
{
    struct archive *archive = chain->archives[0];
    struct backup_record record;
    enum err err;
    while ((err = archive_next(archive, &record)) == OK)
        for (uint32_t i = 0; record.kind == BACKUP_AGAIN && i < record.count; i++) {
            struct tree_node *node = bt_find(&chain->tree, record.numbers[i]);
            if (!node || !node->reached || node->torn)
                continue;
            node->torn = true;
            torn(ctx, node);
        }
    if (err != ERR_NOENT)
        return err_say(error, err, "the backup is damaged or truncated: %s.", err_text(err));
    if (!archive_has_more(archive))
        return OK;
    return err_say(error, ERR_USAGE,
                   "more follows the backup on standard input, and was not restored. Put each "
                   "backup as a file into one directory, and restore from there.");
}
