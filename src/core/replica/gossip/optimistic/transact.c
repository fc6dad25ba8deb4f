/* SPDX-License-Identifier: MIT
 *
 * transact.c: see transact.h.
 */
#include "core/replica/gossip/optimistic/transact.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/replica/gossip/optimistic/verdict.h"

/* --- what it has read --- */

struct reading {
    uint64_t *names;
    uint32_t count, room;
};

static void add(struct reading *r, uint64_t name)
{
    r->names = grow(r->names, r->count, &r->room, sizeof *r->names);
    r->names[r->count++] = name;
}

static bool read_one(void *ctx, const struct object_key *key, struct stamp stamp)
{
    (void)stamp;
    if (key->kind == OBJECT_DIRENT)
        add(ctx, name_of_entry(key->ino, key->sub));
    else if (object_kind_is_tree(key->kind) && key->kind != OBJECT_ORPHAN)
        add(ctx, name_of_inode(key->ino));
    return true;
}

static bool read_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    (void)found;
    if (range->key.kind == OBJECT_DIRENT)
        add(ctx, name_of_list(range->key.ino));
    return true;
}

static int by_value(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

static void find_reads(struct workspace *ws, struct workspace *work, struct bundle *out)
{
    struct reading r = {0};
    ws_each_read(work, read_one, &r);
    ws_each_scan(work, read_range, &r);
    uint64_t *reads = ARENA_ARRAY(&ws->arena, uint64_t, r.count + 1);
    if (r.count)
        qsort(r.names, r.count, sizeof *r.names, by_value);
    for (uint32_t i = 0; i < r.count; i++)
        if (!out->read_count || reads[out->read_count - 1] != r.names[i])
            reads[out->read_count++] = r.names[i];
    out->reads = reads;
    free(r.names);
}

/* --- what it has done --- */

static enum err take_changes(struct journal *j, struct workspace *ws, struct bytes done,
                             struct bundle *out)
{
    struct bytes *changes = NULL;
    uint32_t room = 0;
    enum err err = OK;
    for (struct cursor c = cursor_over(done.data, done.len); err == OK && cursor_left(&c);) {
        struct apart_change change;
        struct bytes one = {.len = get_u32(&c)};
        one.data = get_bytes(&c, one.len);
        err = c.bad || change_decode(one, &ws->arena, &change) != OK ? ERR_INVAL : OK;
        change.when = out->when;
        change.versions = describe_machine(j, &ws->arena);
        if (err == OK)
            err = draw_number(j, ws, &change.spare);
        change.spare++;
        changes = grow(changes, out->count, &room, sizeof *changes);
        if (err == OK)
            changes[out->count++] = change_encode(&change, &ws->arena);
    }
    struct bytes *kept = ARENA_ARRAY(&ws->arena, struct bytes, out->count + 1);
    for (uint32_t i = 0; i < out->count; i++)
        kept[i] = changes[i];
    out->changes = kept;
    free(changes);
    return err;
}

enum err transact_describe(struct journal *j, struct workspace *ws, const struct fs_op *op,
                           struct bundle *out)
{
    *out = (struct bundle){.when = {journal_when(j), j->author}};
    find_reads(ws, op->work->ws, out);
    out->undone_count = verdict_undone(j, out, &ws->arena, &out->undone);
    return take_changes(j, ws, op->value, out);
}
