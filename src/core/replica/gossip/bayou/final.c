/* SPDX-License-Identifier: MIT
 *
 * final.c: the volume as it is without updates that have no final place yet. Whatever an operation
 * looks at is first put back to what it was before the first of these; the rest is not touched.
 */
#include "core/replica/gossip/private.h"
#include "core/txn/execution.h"

#define RANGES_MOST 256u /* that one operation looks at */

/* Of more than one object. An inode is put back once, as nobody asks for it again: a listing looks
 * at thousands. */
struct ranges {
    struct object_key list[RANGES_MOST];
    uint32_t count;
};

static bool is_known(const struct ranges *known, const struct object_key *key)
{
    for (uint32_t i = 0; i < known->count; i++)
        if (known->list[i].kind == key->kind && known->list[i].ino == key->ino)
            return true;
    return false;
}

/* In j->then, the last first. */
static enum err go_back(struct journal *j, struct workspace *ws, const struct object_key *range)
{
    enum err missing = OK;
    for (uint32_t i = j->count; i > 0 && !j->records[i - 1]->number; i--) {
        const struct record *record = j->records[i - 1];
        struct blob undo;
        if (!record->applied || !touches_writes_in(&record->touches, range))
            continue;
        enum err err = blob_get(j, ws, blob_key(BLOB_UNDO, record->seq), &undo);
        if (err == OK)
            err = undo_apply_range(&j->then, undo.body, range);
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    return missing;
}

struct reading {
    struct journal *j;
    struct workspace *ws;
    struct fs_op op;
    struct fs_result *result;
    struct ranges known;
};

/* A run that fails also takes back what go_back has written. */
static enum err operate(void *ctx, struct workspace *then)
{
    struct reading *reading = ctx;
    ws_reset(then);
    reading->known.count = 0;
    return fs_apply(then, reading->j->options.volume, &reading->op, reading->result);
}

static enum err supply(void *ctx, struct workspace *then)
{
    struct reading *reading = ctx;
    struct journal *j = reading->j;
    struct workspace *ws = reading->ws;
    struct ranges *known = &reading->known;
    for (uint32_t i = 0; i < then->need_count; i++) {
        struct object_key key = then->needs[i].key;
        if (is_known(known, &key))
            continue;
        if (known->count == RANGES_MOST)
            return ERR_LIMIT;
        enum err err = go_back(j, ws, &key);
        if (err != OK)
            return err;
        if (key.kind != OBJECT_INODE)
            known->list[known->count++] = key;
    }
    return trial_supply(j, ws, then);
}

/* --- the result outlives j->then --- */

static struct bytes copy(struct workspace *ws, struct bytes from)
{
    return (struct bytes){arena_copy(&ws->arena, from.data, from.len), from.len};
}

static void copy_result(struct workspace *ws, struct fs_result *result)
{
    struct fs_piece *pieces = ARENA_ARRAY(&ws->arena, struct fs_piece, result->piece_count + 1);
    struct fs_entry *entries = ARENA_ARRAY(&ws->arena, struct fs_entry, result->entry_count + 1);
    result->value = copy(ws, result->value);
    for (uint32_t i = 0; i < result->piece_count; i++) {
        pieces[i] = result->pieces[i];
        if (pieces[i].type == FS_PIECE_MEMORY)
            pieces[i].data = copy(ws, (struct bytes){pieces[i].data, pieces[i].length}).data;
    }
    for (uint32_t i = 0; i < result->entry_count; i++) {
        entries[i] = result->entries[i];
        entries[i].name = copy(ws, entries[i].name);
    }
    result->pieces = pieces;
    result->entries = entries;
}

enum err read_committed(struct journal *j, struct workspace *ws, const struct fs_op *op,
                        struct fs_result *result)
{
    struct reading reading = {.j = j, .ws = ws, .op = *op, .result = result};
    struct ws_execution run = {.operation = operate, .supply = supply, .ctx = &reading};
    if (!fs_only_reads(op))
        return ERR_READ_ONLY;
    if (j->omitted.unshared) /* tentative updates that cannot be undone: ask another replica */
        return ERR_MOVED;
    reading.op.txn = 0;
    fs_forget_atime(&reading.op);
    enum err err = execution_run(&run, &j->then);
    if (err == OK)
        copy_result(ws, result);
    return err;
}
