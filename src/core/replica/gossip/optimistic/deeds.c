/* SPDX-License-Identifier: MIT
 *
 * deeds.c: see deeds.h. Each change lies behind its length, as replica/reconcile/log.h has it. Its
 * time and its numbers are given when the transaction commits.
 */
#include "core/replica/gossip/optimistic/deeds.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/replica/reconcile/log.h"

#define DEEDS_MOST  (1u << 20) /* bytes: with what they replace they are one record */
#define DEEDS_LEAST 4096u      /* of memory */
#define LANE_BITS   27u
#define LANE        (UINT64_C(1) << 16)

static bool refuses(const struct fs_op *op)
{
    return op->code == FS_TMPFILE || op->code == FS_COPY ||
           (op->code == FS_FALLOCATE && op->flags > 1); /* KEEP_SIZE */
}

static uint64_t number(struct env *env, struct numbers *spare)
{
    if (spare->from == spare->to) {
        spare->from = APART_INO | (env->ops->random(env) & ((UINT64_C(1) << LANE_BITS) - 1)) * LANE;
        spare->to = spare->from + LANE;
    }
    return spare->from++;
}

static uint32_t room_for(size_t bytes)
{
    uint32_t room = DEEDS_LEAST;
    while (room < bytes)
        room *= 2;
    return room;
}

static enum err append(struct transaction *t, struct bytes one)
{
    size_t had = t->carried.len, need = had + 4 + one.len;
    uint8_t *all = (uint8_t *)(uintptr_t)t->carried.data;
    if (need > DEEDS_MOST)
        return ERR_LIMIT;
    if (!all || room_for(need) > room_for(had))
        all = allocated(realloc(all, room_for(need)));
    struct cursor c = cursor_over(all + had, need - had);
    put_u32(&c, (uint32_t)one.len);
    put_bytes(&c, one.data, one.len);
    t->carried = (struct bytes){all, need};
    return OK;
}

static enum err note(struct transaction *t, const struct request *request)
{
    const struct fs_op *op = &request->op;
    struct apart_contents contents = {.size = request->result.attr.size};
    struct apart_piece piece = {op->offset, op->value};
    struct apart_change change;
    struct arena arena;
    if (fs_only_reads(op) || request->result.again ||
        !change_of(&t->ws, op, &request->result, &change))
        return OK;
    if (change.op.code == FS_WRITE)
        change.contents = &contents;
    if (op->code == FS_WRITE) {
        contents.appends = op->flags & FS_WRITE_APPEND;
        contents.count = 1;
        contents.pieces = &piece;
        piece.offset = contents.appends ? 0 : op->offset;
    }
    change.when = (struct stamp){1, 0};
    change.spare = APART_INO;
    arena_init(&arena);
    enum err err = append(t, change_encode(&change, &arena));
    arena_free(&arena);
    return err;
}

const struct replay_ops deeds_ops = {.refuses = refuses, .note = note, .number = number};
