/* SPDX-License-Identifier: MIT
 *
 * delegations.c: a client that locks a file again and again grants these locks by itself, as under
 * an NFSv4 write delegation (RFC 8881, section 10.4.2). The primary's half is
 * replica/clients/delegations.c, the messages are in core/lock/delegation.h.
 *
 * Invariants
 *   DC1  A request is answered here only while the file's delegation is held and the lease lasts.
 *        Until the lease expires no primary ends the session, so nobody else has these locks.
 *   DC2  Nobody waits here. A request that would is sent to the primary, and whatever is sent
 *        returns the file's delegation first. So only the primary queues and detects deadlocks.
 *   DC3  A return lists the file's locks in the table. The primary executes no lock request for the
 *        file until it has one (DP2), so the table stays as it is, and a return can be repeated.
 *   DC4  A delegation that is returned before its grant arrives is withdrawn. That return lacks the
 *        lock that was granted with it, so the reply is void and the request is sent again.
 *   DC5  A claim lists all locks, and ends all delegations: the new primary knows of none.
 *   DC6  A delegation that is unused for F/2 is returned, so that the failure of a client that
 *        holds no lock delays nobody. A return is repeated until the primary is heard again.
 *   DC7  With a journal, a return waits for the changes that were answered under a lock: JP4 of
 *        journal/replay.c.
 */
#include "core/client/session/delegations.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/client/routing/locate.h"

#define REQUEST_AT 4u /* acquisitions, each within F/2 of the last */
/* Below this, a return cannot exceed the session's limit at the primary. */
#define LOCKS_DELEGABLE (LOCKS_MAX / 4)

static bool is_idle(const struct remote *remote, const struct delegation *file, uint64_t now)
{
    return now - file->used_ns >= remote->timing.failover / 2;
}

static bool is_active(const struct delegation *file)
{
    return file->state == DELEGATION_REQUESTED || file->state == DELEGATION_HELD;
}

static struct delegation *find(struct remote *remote, uint64_t ino)
{
    struct delegation *files = remote->locks.delegations.files;
    for (uint32_t i = 0; i < DELEGATIONS && ino; i++)
        if (files[i].ino == ino)
            return &files[i];
    return NULL;
}

/* Takes the place of the candidate that was used longest ago. NULL: there is none. */
static struct delegation *add(struct remote *remote, uint64_t ino)
{
    struct delegation *files = remote->locks.delegations.files, *oldest = NULL;
    for (uint32_t i = 0; i < DELEGATIONS; i++)
        if (files[i].state == DELEGATION_NONE && (!oldest || files[i].used_ns < oldest->used_ns))
            oldest = &files[i];
    if (oldest)
        *oldest = (struct delegation){.ino = ino};
    return oldest;
}

/* --- returning --- */

/* DC7 */
static bool return_waits(struct remote *remote, uint64_t ino)
{
    struct delegation *file = find(remote, ino);
    uint64_t after = file && file->after ? file->after : remote->journal.last_restored;
    if (after && slots_first_unmade(remote) <= after)
        return true;
    if (file)
        file->after = 0;
    return false;
}

/* DC3 */
static void send_return(struct remote *remote, uint32_t to, uint64_t ino, uint64_t number)
{
    if (return_waits(remote, ino)) {
        write_back_hurry(remote);
        return;
    }
    struct message message = remote_message(remote, MESSAGE_CLAIMED);
    struct lock *locks = delegation_locks(remote->locks.table, 0, ino, &message.claim.lock_count);
    INVARIANT(message.claim.lock_count <= WIRE_LOCKS_MAX);
    message.session = remote->session;
    message.claim.delegated_ino = ino;
    message.claim.lock_number = number;
    message.claim.locks = locks;
    if (MUTANT(delegation_returned_empty))
        message.claim.lock_count = 0;
    remote_say(remote, to, &message);
    free(locks);
}

static void end(struct remote *remote, struct delegation *file)
{
    INVARIANT(is_active(file));
    file->state = DELEGATION_RETURNED;
    file->after = remote->journal.last_locked;
    file->acquisitions = 0;
    file->used_ns = remote_now(remote);
}

static void give_back(struct remote *remote, struct delegation *file)
{
    end(remote, file);
    send_return(remote, locate_primary(remote), file->ino, file->number);
}

void delegations_followed(struct remote *remote)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++) {
        const struct delegation *file = &remote->locks.delegations.files[i];
        if (file->after && !return_waits(remote, file->ino))
            send_return(remote, locate_primary(remote), file->ino, file->number);
    }
}

/* One that is not known here was returned before, or its grant was lost. */
void delegation_recalled(struct remote *remote, uint32_t from, const struct message *recall)
{
    struct delegation *file = find(remote, recall->claim.delegated_ino);
    if (file && is_active(file) && file->number == recall->claim.lock_number)
        end(remote, file);
    send_return(remote, from, recall->claim.delegated_ino, recall->claim.lock_number);
}

/* An owner's place in the queue depends on whether it holds locks: T3 of core/lock/table.c. */
void delegations_reveal(struct remote *remote, const struct lock *lock)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++) {
        struct delegation *file = &remote->locks.delegations.files[i];
        const struct lock held = {.ino = file->ino, .owner = lock->owner, .whole = lock->whole};
        if (file->state == DELEGATION_HELD && lock_holds(remote->locks.table, 0, &held))
            give_back(remote, file);
    }
}

void delegation_revoked(struct remote *remote, uint64_t ino)
{
    struct delegation *file = find(remote, ino);
    if (file)
        *file = (struct delegation){0};
}

/* DC5 */
void delegations_forget(struct remote *remote)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++)
        remote->locks.delegations.files[i] = (struct delegation){0};
}

/* DC6. Once the primary is heard, its recalls arrive too. */
static void confirm_return(const struct remote *remote, struct delegation *file)
{
    if (file->state == DELEGATION_RETURNED && !file->after &&
        remote->route.heard_ns > file->used_ns)
        file->state = DELEGATION_NONE;
}

void delegations_tick(struct remote *remote, uint64_t now)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++) {
        struct delegation *file = &remote->locks.delegations.files[i];
        confirm_return(remote, file);
        if (!is_idle(remote, file, now))
            continue;
        if (is_active(file)) {
            give_back(remote, file);
        } else if (file->state == DELEGATION_RETURNED) {
            file->used_ns = now;
            send_return(remote, locate_primary(remote), file->ino, file->number);
        }
    }
}

void remote_each_delegated(const struct remote *remote,
                           void (*each)(void *ctx, const struct lock *lock), void *ctx)
{
    const struct delegation *files = remote->locks.delegations.files;
    for (const struct delegation *file = files; file < files + DELEGATIONS; file++) {
        uint32_t count = 0;
        struct lock *locks =
            file->ino ? delegation_locks(remote->locks.table, 0, file->ino, &count) : NULL;
        for (uint32_t i = 0; i < count; i++)
            each(ctx, &locks[i]);
        free(locks);
    }
}

bool delegations_in_use(const struct remote *remote)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++)
        if (is_active(&remote->locks.delegations.files[i]))
            return true;
    return false;
}

/* --- requesting --- */

static bool is_delegable(const struct remote *remote, const struct fs_op *op)
{
    return remote->options.delegations && op->cred.checked && !op->txn;
}

/* True: this acquisition is one of many. */
static bool count_acquisition(struct remote *remote, struct delegation *file)
{
    uint64_t now = remote_now(remote);
    INVARIANT(file->state == DELEGATION_NONE);
    file->acquisitions = is_idle(remote, file, now) ? 1 : file->acquisitions + 1;
    file->used_ns = now;
    return file->acquisitions >= REQUEST_AT;
}

static void give_back_all(struct remote *remote)
{
    for (uint32_t i = 0; i < DELEGATIONS; i++)
        if (is_active(&remote->locks.delegations.files[i]))
            give_back(remote, &remote->locks.delegations.files[i]);
}

void delegation_request(struct remote *remote, struct fs_op *op, bool alone, uint32_t under_way)
{
    struct delegation *file = find(remote, op->ino);
    bool crowded = lock_count(remote->locks.table, 0) + under_way >= LOCKS_DELEGABLE;
    if (crowded)
        give_back_all(remote);
    else if (file && file->state == DELEGATION_HELD)
        give_back(remote, file); /* DC2 */
    if (!remote->options.caches || remote->options.stateless)
        return;
    op->lock_number = ++remote->locks.delegations.number;
    if (crowded || op->lock.type == LOCK_NONE || !is_delegable(remote, op))
        return;
    file = file ? file : add(remote, op->ino);
    if (file)
        confirm_return(remote, file);
    if (!file || file->state != DELEGATION_NONE || !count_acquisition(remote, file) || !alone)
        return;
    op->flags |= FS_LOCK_DELEGATE;
    file->state = DELEGATION_REQUESTED;
    file->number = op->lock_number;
    file->repeated = remote->status.repeated;
}

bool delegation_take_reply(struct remote *remote, const struct request *request)
{
    const struct fs_op *op = &request->op;
    if (!(op->flags & FS_LOCK_DELEGATE))
        return true;
    struct delegation *file = find(remote, op->ino);
    bool pending = file && file->state == DELEGATION_REQUESTED && file->number == op->lock_number;
    if (pending && request->err == OK && request->result.delegation == file->number) {
        file->state = DELEGATION_HELD;
        return true;
    }
    /* The reply to a repeated request does not mention the delegation. */
    if (pending && request->err != ERR_TIMEOUT && file->repeated == remote->status.repeated) {
        file->state = DELEGATION_NONE;
        file->acquisitions = 0;
        return true;
    }
    if (pending)
        give_back(remote, file);
    return request->err != OK || MUTANT(delegation_withdrawn_kept); /* DC4 */
}

/* --- granting --- */

/* False: it has to wait (DC2). */
static bool decide(struct lock_table *table, struct request *request)
{
    const struct fs_op *op = &request->op;
    struct lock lock = op->lock;
    uint64_t session;
    lock.ino = op->ino;
    request->err = OK;
    if (!(op->flags & FS_LOCK_TEST))
        request->err = lock_take(table, 0, &lock);
    else if (!lock_test(table, 0, &lock, &request->result.lock, &session))
        request->result.lock = (struct lock){.type = LOCK_NONE};
    INVARIANT(request->err != ERR_NOLCK); /* LOCKS_DELEGABLE */
    return request->err == OK || !(op->flags & FS_LOCK_WAIT);
}

bool delegation_answer(struct remote *remote, struct request *request)
{
    struct delegation *file = find(remote, request->op.ino);
    if (!file || file->state != DELEGATION_HELD || !is_delegable(remote, &request->op) ||
        lock_count(remote->locks.table, 0) >= LOCKS_DELEGABLE)
        return false;
    INVARIANT(remote->session != 0); /* DC1 */
    if (!remote_is_promised(remote) && !MUTANT(delegation_outlasts_lease))
        return false;
    if (!decide(remote->locks.table, request))
        return false;
    request->op.lock.ino = request->op.ino;
    if (request->err == OK && !(request->op.flags & FS_LOCK_TEST))
        held_locks_note(remote, &request->op.lock);
    file->used_ns = remote->leases.used_ns = remote_now(remote);
    remote->leases.answered++;
    leases_wake(remote);
    return true;
}
