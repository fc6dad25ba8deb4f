/* SPDX-License-Identifier: MIT
 *
 * delegations.c: the primary lets one client grant the locks of a file. The client's half is
 * core/client/session/delegations.c, the messages are in core/lock/delegation.h.
 *
 * Invariants
 *   DP1  A file is delegated only with a granted lock, when no other session holds a lock on it and
 *        nobody waits for one. The table then has nothing of the file.
 *   DP2  No lock request for a delegated file is executed, not even its holder's or a test. It is
 *        parked, and the delegation recalled, until the holder has listed its locks.
 *   DP3  The holder is marked (K2 of locks.c), and a delegation counts as a lock of its session
 *        (K3, K4). So a new primary needs no record of delegations: it waits for the claim.
 *   DP4  A request that a later one of its session, or its claim, has overtaken gets no delegation:
 *        the client may not know the later one's effect when it returns the file.
 *   DP5  A file is not delegated within F/2 of a request by another session.
 */
#include "core/replica/clients/delegations.h"

#include <stdlib.h>

#include "core/contract/delegation.h"
#include "core/lock/delegation.h"
#include "core/replica/clients/private.h"
#include "core/replica/usage.h"

#define DELEGATED_MAX 4096u /* files */

struct delegated_file {
    uint64_t ino, session, number;
    uint64_t remind_ns; /* 0: it is not recalled */
};
static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct delegated_file)};

static struct delegated_file *find(const struct clients *c, uint64_t ino)
{
    return hash_find(&c->locks.delegated.files, by_ino, &ino);
}

static struct delegated_file *file_at(const struct clients *c, uint32_t i)
{
    INVARIANT(i < c->locks.delegated.files.count);
    return (struct delegated_file *)c->locks.delegated.files.entries + i;
}

static void forget(struct clients *c, uint64_t ino)
{
    hash_remove(&c->locks.delegated.files, by_ino, &ino);
}

/* --- delegating --- */

/* DP5. True: another session has asked about the file lately. */
static bool note_use(struct clients *c, uint64_t session, uint64_t ino)
{
    struct lock_use *use = &c->locks.delegated.uses[checksum64(&ino, sizeof ino, 0) % LOCK_USES];
    if (use->ino != ino)
        *use = (struct lock_use){.ino = ino};
    else if (use->session != session)
        use->contended_until = use->ns + c->timing.failover / 2;
    use->session = session;
    use->ns = now_ns(c);
    return use->ns < use->contended_until;
}

/* DP1 */
static bool is_sole_user(const struct clients *c, uint64_t session, uint64_t ino)
{
    return lock_only_of(c->locks.table, session, &(struct lock){.ino = ino}) &&
           lock_only_of(c->locks.table, session, &(struct lock){.ino = ino, .whole = true});
}

static void remove_locks(struct clients *c, uint64_t session, uint64_t ino)
{
    uint32_t count;
    struct lock *locks = delegation_locks(c->locks.table, session, ino, &count);
    for (uint32_t i = 0; i < count; i++) {
        locks[i].type = LOCK_NONE;
        enum err err = lock_take(c->locks.table, session, &locks[i]);
        INVARIANT(err == OK); /* no range is split */
    }
    free(locks);
}

void delegated_executed(struct call *call, struct session *session)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    bool contended = note_use(c, session->id, op->ino);
    bool overtaken = op->lock_number <= session->lock_number; /* DP4 */
    bool granted = call->request.err == OK && op->lock.type != LOCK_NONE;
    if (call->request.err != ERR_AGAIN && !overtaken)
        session->lock_number = op->lock_number;
    /* Without `caches` its kernel is not trusted to check permissions. */
    if ((op->flags & (FS_LOCK_DELEGATE | FS_LOCK_TEST)) != FS_LOCK_DELEGATE || !call->caches ||
        !granted || contended || overtaken || !contract_delegates_locks(&c->contract) ||
        c->locks.delegated.files.count == DELEGATED_MAX)
        return;
    if (!is_sole_user(c, session->id, op->ino) && !MUTANT(delegation_of_shared_file))
        return;
    INVARIANT(session->marked && session->claimed); /* DP3 */
    remove_locks(c, session->id, op->ino);
    bool fresh;
    struct delegated_file *file = hash_add(&c->locks.delegated.files, by_ino, &op->ino, &fresh);
    INVARIANT(fresh || MUTANT(delegation_not_recalled)); /* DP2 */
    *file =
        (struct delegated_file){.ino = op->ino, .session = session->id, .number = op->lock_number};
    call->request.result.delegation = file->number;
}

/* --- recalling --- */

static void recall(struct clients *c, struct delegated_file *file)
{
    const struct session *holder = session_find(c, file->session);
    struct message m = message_new(c->group, MESSAGE_CLAIM);
    file->remind_ns = now_ns(c) + c->timing.retry / 2;
    if (!holder) /* its end is being committed */
        return;
    m.session = holder->id;
    m.visit.asker = holder->asker;
    m.claim = (struct message_claim){.delegated_ino = file->ino, .lock_number = file->number};
    send_message(c->group, holder->from, &m);
}

/* A primary that hands over refuses all lock requests, and must not wait for a client. */
static bool is_in_the_way(const struct call *call)
{
    const struct clients *c = call->clients;
    return call->request.op.code == FS_LOCK && !call_is_near(call) && !c->group->yields &&
           find(c, call->request.op.ino) && !MUTANT(delegation_not_recalled);
}

/* A call that has waited for something else is executed again, to recall the delegation. */
bool delegated_blocks(const struct call *call)
{
    return is_in_the_way(call) && find(call->clients, call->request.op.ino)->remind_ns;
}

bool delegated_delays(struct call *call)
{
    if (call->request.err != OK || !is_in_the_way(call))
        return false;
    struct delegated_file *file = find(call->clients, call->request.op.ino);
    if (!file->remind_ns)
        recall(call->clients, file);
    return true;
}

void delegated_list(const struct clients *c, const struct rm_usage *usage)
{
    for (uint32_t i = 0; i < c->locks.delegated.files.count; i++)
        usage->lock(usage->ctx, file_at(c, i)->session, &(struct lock){.ino = file_at(c, i)->ino},
                    LOCK_IS_DELEGATED);
}

void delegated_tick(struct clients *c)
{
    for (uint32_t i = 0; i < c->locks.delegated.files.count; i++) {
        struct delegated_file *file = file_at(c, i);
        if (!file->remind_ns)
            continue;
        if (now_ns(c) >= file->remind_ns)
            recall(c, file);
        struct session *holder = session_find(c, file->session);
        if (holder) /* DP3 */
            lock_takeover(c, holder, &(struct taken_lock){.ino = file->ino, .every_owner = true});
    }
}

/* --- ending --- */

bool delegated_returned(struct clients *c, const struct message *m)
{
    const struct delegated_file *file = find(c, m->claim.delegated_ino);
    enum err err = OK;
    if (!file || file->session != m->session || file->number != m->claim.lock_number)
        return false;
    for (uint32_t i = 0; i < m->claim.lock_count && err == OK; i++)
        err = m->claim.locks[i].ino == file->ino
                  ? lock_take(c->locks.table, m->session, &m->claim.locks[i])
                  : ERR_INVAL;
    if (err != OK) { /* the file stays closed to others until the session has ended */
        tell(c->group, "a client returns locks that it cannot hold: its session ends");
        session_end(c, m->session);
        return false;
    }
    forget(c, file->ino);
    return true;
}

bool delegated_to(const struct clients *c, uint64_t session)
{
    for (uint32_t i = 0; i < c->locks.delegated.files.count; i++)
        if (file_at(c, i)->session == session)
            return true;
    return false;
}

void delegated_cover(const struct clients *c, uint64_t session, struct range_set *files)
{
    for (uint32_t i = 0; i < c->locks.delegated.files.count; i++)
        if (file_at(c, i)->session == session)
            range_set_cover(files, file_at(c, i)->ino);
}

void delegated_revoke(struct clients *c, uint64_t session, uint64_t ino)
{
    const struct delegated_file *file = find(c, ino);
    if (file && file->session == session)
        forget(c, ino);
}

/* Parked requests go on at the next tick: the caller may be in the middle of another. */
void delegated_drop(struct clients *c, uint64_t session)
{
    for (uint32_t i = c->locks.delegated.files.count; i > 0; i--)
        if (file_at(c, i - 1)->session == session)
            forget(c, file_at(c, i - 1)->ino);
    INVARIANT(!delegated_to(c, session));
}
