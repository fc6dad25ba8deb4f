/* SPDX-License-Identifier: MIT
 *
 * together.c: transactions at replicas in memory. Operations go into a workspace of their own, as
 * clients/transaction.c has it, until they are committed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/grow.h"
#include "core/replica/gossip/optimistic/deeds.h"
#include "world.h"

void together_begin(struct replica *r)
{
    struct transaction *t = calloc(1, sizeof *t);
    assert_non_null(t);
    ws_init(&t->ws);
    t->numbers = APART_INO | (chance_next(&r->w->chance) & 0x7ffffff) << 16;
    r->open = t;
}

static void note_made(struct transaction *t, uint64_t ino)
{
    t->made = grow(t->made, t->made_count, &t->made_room, sizeof *t->made);
    t->made[t->made_count++] = ino;
}

enum err together_do(struct replica *r, struct fs_op *op)
{
    struct transaction *t = r->open;
    struct request request = {.op = *op};
    enum err err;
    request.op.new_ino = fs_takes_number(op) ? t->numbers++ : 0;
    if (deeds_ops.refuses(op))
        return ERR_NOTSUP;
    do {
        while ((err = fs_apply(&t->ws, &r->volume.volume, &request.op, &request.result)) ==
               ERR_NEED)
            fixture_supply(&r->volume, &t->ws);
        if (err == OK)
            err = deeds_ops.note(t, &request);
    } while (err == OK && request.result.again);
    if (err == OK && fs_makes_inode(op->code) && request.result.attr.ino == request.op.new_ino)
        note_made(t, request.op.new_ino);
    r->result = request.result;
    return err;
}

enum err together_commit(struct replica *r)
{
    struct transaction *t = r->open;
    struct fs_work work = {.ws = &t->ws,
                           .writes = ws_write_set(&t->ws),
                           .made = t->made,
                           .made_count = t->made_count,
                           .step_bytes = UINT32_MAX};
    struct fs_op commit = {.code = FS_COMMIT, .work = &work, .value = t->carried};
    r->open = NULL;
    enum err err = replica_do(r, &commit);
    ws_free(&t->ws);
    free(t->made);
    free((void *)(uintptr_t)t->carried.data);
    free(t);
    return err;
}
