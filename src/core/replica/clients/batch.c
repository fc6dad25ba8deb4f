/* SPDX-License-Identifier: MIT
 *
 * batch.c: see batch.h.
 */
#include "core/replica/clients/batch.h"

#include "core/contract/traits.h"
#include "core/fs/batch.h"
#include "core/replica/clients/extras.h"
#include "core/replica/clients/private.h"

/* These need a record for each change: to repeat it, to merge it, or to tell of it. */
static bool volume_allows(const struct clients *c)
{
    return !c->replay && !c->cache_hints && !c->contract.apart && !c->watchers.feed &&
           !contract_traits(&c->contract)->optimistic && !contract_reads_any(&c->contract);
}

static bool may_be_in_batch(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return call_is_written_back(call) && call->kind == CALL_LEADER && call->caches &&
           !call->dropped && !call->request.direct && !call_is_confined(call) && !op->cred.walks &&
           op->now && fs_batch_of(op, NULL) != FS_BATCH_NEVER;
}

static bool may_lead_batch(const struct call *call)
{
    return call->followed && may_be_in_batch(call) && volume_allows(call->clients);
}

/* --- waiting: BT5 --- */

bool batch_note_arrival(const struct call *call)
{
    struct session *session = call->able ? session_find(call->clients, call->session) : NULL;
    if (!session)
        return false;
    const bool awaited = session->write_back.more_follow;
    session->write_back.more_follow = call->followed;
    return awaited && !call->followed;
}

static void waited_enough(struct env_timer *timer)
{
    calls_go_on(OWNER(timer, struct clients, batch_due));
}

bool batch_is_incomplete(const struct call *call)
{
    struct clients *c = call->clients;
    const struct session *session = may_lead_batch(call) ? session_find(c, call->session) : NULL;
    if (!session || !session->write_back.more_follow)
        return false;
    const uint64_t now = now_ns(c), due = call->began_ns + BATCH_WAIT_NS;
    if (now >= due)
        return false;
    c->batch_due.fire = waited_enough;
    c->env->ops->timer_start(c->env, &c->batch_due, due - now);
    return true;
}

/* --- gathering: BT1 --- */

/* By their distance from the head. */
static void find_parked(const struct call *head, struct call *out[FS_BATCH_MOST])
{
    const struct session *session = session_find(head->clients, head->session);
    for (uint32_t i = 0; session && i < session->slot_count; i++) {
        struct call *call = session->slots[i].call;
        if (call && call->phase == CALL_BLOCKED && call->reason == REASON_WRITE_BACK &&
            call->sequence > head->sequence && call->sequence - head->sequence < FS_BATCH_MOST)
            out[call->sequence - head->sequence] = call;
    }
}

/* Only numbers that were not in the volume have been admitted, so none may come twice. */
static bool may_follow(const struct call *head, struct call *call)
{
    const uint64_t made = call->request.op.new_ino;
    return may_be_in_batch(call) && write_back_refuses(call) == OK &&
           !(made && batch_makes(head, made)) && bound_may_follow(head, call);
}

void batch_gather(struct call *head)
{
    struct call *parked[FS_BATCH_MOST] = {0}, *last = head;
    INVARIANT(head->phase == CALL_READY && !batch_next(head));
    if (!may_lead_batch(head))
        return;
    find_parked(head, parked);
    for (uint32_t i = 1; i < FS_BATCH_MOST && last->followed; i++) {
        if (!parked[i] || !may_follow(head, parked[i]))
            break;
        call_enter(parked[i], CALL_READY);
        last->request.follower = &parked[i]->request;
        last = parked[i];
        head->durable |= last->durable;
        head->order = last->order; /* of the last use of its leases: J10 of write_back.c */
    }
}

bool batch_makes(const struct call *head, uint64_t ino)
{
    for (const struct call *call = head; call; call = batch_next(call))
        if (call->request.op.new_ino == ino)
            return true;
    return false;
}

/* --- committing --- */

void batch_keep_replies(struct call *head)
{
    static const struct fs_result nothing;
    struct arena *arena = &head->clients->replies;
    for (const struct call *call = batch_next(head); call && !MUTANT(batch_forgets_replies);
         call = batch_next(call)) {
        INVARIANT(call->phase == CALL_READY && !serve_tells(call)); /* BT4 */
        ws_put(&head->request.ws, session_key(call->session, call->slot),
               wire_keep_reply(call->serial, OK, &nothing, arena));
    }
}

static struct call *detach_next(struct call *call)
{
    struct call *next = batch_next(call);
    call->request.follower = NULL;
    return next;
}

static void end_followers(struct call *head)
{
    MARK(batch_committed);
    for (struct call *call = detach_next(head), *next; call; call = next) {
        next = detach_next(call);
        head->followers++;
        INVARIANT(call->sequence == head->sequence + head->followers); /* BT1 */
        paths_executed(call);
        confined_leases_note_change(call);
        if (extras_allowed(call))
            time_slices_note_change(call);
        serve_count_activity(call);
        call_free(call);
    }
}

/* BT3 */
static void split(struct call *head, bool may_go_on)
{
    struct clients *c = head->clients;
    MARK(batch_split);
    client_leases_unwant(head);
    schedule_leave(head);
    for (struct call *call = head, *next; call; call = next) {
        next = detach_next(call);
        call->followed = false;
        if (may_go_on)
            call_block(call, REASON_WRITE_BACK);
        else
            call_redirect(call);
    }
    if (may_go_on)
        calls_go_on(c);
}

bool batch_ends(struct call *head, bool still_leads)
{
    INVARIANT(head->phase == CALL_EXECUTED);
    if (!batch_next(head))
        return false;
    const bool committed = stamp_less(STAMP_ZERO, head->request.stamp);
    INVARIANT(!committed || (head->request.err == OK && !head->reason));
    if (committed || MUTANT(batch_failure_is_final)) {
        end_followers(head);
        return false;
    }
    split(head, still_leads && !head->dropped);
    return true;
}
