/* SPDX-License-Identifier: MIT
 *
 * backup_reads.c: a backup answers a read whose sender holds a lease on the file, and so knows that
 * the file has not changed since the record that the request names. The client's half is
 * core/client/cache/leased_reads.c.
 *
 * Invariants
 *   BU1  The backup is a member of the view that the request names, and has the named record.
 *   BU2  It answers only if no object that it read is newer than that record. So the data is the
 *        version that the lease is for, and is committed: the reply waits for nothing.
 *   BU3  It gives no lease and no error, and remembers nothing of the client.
 */
#include "core/replica/clients/backup_reads.h"

#include "core/contract/delegation.h"
#include "core/replica/clients/private.h"

bool backup_read_takes(struct clients *c, uint32_t from, const struct message *m)
{
    bool leased = m->request.epoch && m->request.op.code == FS_READ && !m->request.op.flags &&
                  !m->request.op.txn && m->request.op.cred.checked &&
                  m->request.op.ino < FS_VERSIONS_INO && !m->request.durable;
    if (!leased || leads(c) || !contract_reads_at_backups(&c->contract) ||
        m->number != c->group->view.number || !c->group->ops->answers_reads(c->group))
        return false;
    struct message asked = *m;
    if (MUTANT(leased_read_any_version))
        asked.request.seen = STAMP_ZERO;
    struct call *call = near_call(c, CALL_LEASED, from, &asked); /* BU1 */
    if (call)
        call_execute(call);
    return true;
}

static bool is_not_newer(void *ctx, const struct object_key *key, struct stamp stamp)
{
    const struct call *call = ctx;
    (void)key;
    return !stamp_less(call->need, stamp) || MUTANT(leased_read_any_version);
}

/* A block that a later change removed has no stamp, but that change wrote the inode too. */
bool backup_read_confirm(struct call *call)
{
    struct request *request = &call->request;
    if (call->kind != CALL_LEASED)
        return true;
    INVARIANT(!call->caches); /* BU3 */
    if (request->err != OK || !ws_each_read(&request->ws, is_not_newer, call))
        return false;
    request->seen = call->need; /* BU2 */
    return true;
}
