/* SPDX-License-Identifier: MIT
 *
 * probe.c: a held edition asks the primary for its transaction: E5 and E9 of editions.c.
 *
 * A probe bypasses the transaction's executor, so its failure is not the transaction's.
 */
#include "core/base/assert.h"
#include "core/client/transaction/editions_private.h"
#include "core/fs/version.h"
#include "core/txn/repeatable.h"

static void ended(struct edition *e)
{
    INVARIANT(e->probing && e->busy > 0);
    e->probing = false;
    e->busy--;
    edition_go_on(e);
}

/* An edition that cannot be revived is left alone: a disk cache may have all that it needs. */
static void compared(struct request *request)
{
    struct edition *e = request->ctx;
    bool same = request->err == OK && fs_same_contents(&e->base, &request->result.attr);
    request_end(request);
    if (e->state == EDITION_HELD && !(same && edition_revives(e, ERR_SNAPSHOT_GONE)))
        e->repeatable = false;
    ended(e);
}

static void answered(struct request *request)
{
    struct edition *e = request->ctx;
    enum err err = request->err;
    bool pins = request->op.flags & FS_GETATTR_PIN;
    request_end(request);
    if (err == ERR_SNAPSHOT_GONE || err == ERR_SESSION) {
        edition_ask(e, e->all->options.inner, FS_GETATTR, compared);
        return;
    }
    if (err == OK)
        e->revivals = 0;
    if (pins)
        e->repeatable = false;
    ended(e);
}

void probe_begin(struct edition *e, bool pins)
{
    struct executor *inner = e->all->options.inner;
    INVARIANT(e->state == EDITION_HELD);
    if (e->probing || e->outer || !e->repeatable)
        return;
    e->probing = true;
    e->busy++;
    request_begin(&e->own);
    e->own.op = (struct fs_op){.code = FS_GETATTR,
                               .ino = e->ino,
                               .txn = e->isolated.txn,
                               .flags = FS_GETATTR_PROBE | (pins ? FS_GETATTR_PIN : 0),
                               .cred = {.checked = true}};
    e->own.done = answered;
    e->own.ctx = e;
    if (inner->ops->execute(inner, &e->own))
        answered(&e->own);
}
