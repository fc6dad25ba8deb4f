/* SPDX-License-Identifier: MIT
 *
 * grace_period.c: a client with write-back acknowledges changes that no replica has yet. If others
 * went on without them, two machines could both win one mkdir. So they wait for a silent client, as
 * NFSv4 waits for the holder of a delegation (RFC 8881, section 10.4.6).
 *
 * Invariants
 *   GP1  During its grace period a session loses no exclusive lease and no lock. Its shared leases
 *        expire as usual, so only calls that conflict with its changes wait.
 *   GP2  The period is used up only while the client does not respond and the volume could take its
 *        changes. Each primary counts from zero.
 *   GP3  After a failover it covers the session's footprint (footprint.h). A session without a
 *        recorded one has no grace period until its client is back, because all calls would wait.
 *        Nor has any after a rescue: it may have ended in the changes that were given up.
 *   GP4  When it ends, a session with exclusive leases is suspended, so no later primary waits.
 *   GP5  It ends early if an administrator evicts the client, or an OPEN names the session as its
 *        predecessor, as after a reboot. A client that responds has its whole period again, so a
 *        copy of its journal does it no harm. BO4 of bound.h also ends it.
 */
#include "core/contract/grace.h"
#include "core/replica/clients/private.h"

uint64_t grace_period_of(const struct clients *c, const struct session *session)
{
    const struct write_back *w = &session->write_back;
    return w->able && !w->hoards ? contract_grace_ns(&c->contract) : 0;
}

/* A client needs a moment to connect again after an outage of the whole period. */
static uint64_t time_left(const struct clients *c, const struct session *session)
{
    const uint64_t period = grace_period_of(c, session), end = period + c->timing.silence;
    const struct absence *absence = &session->absence;
    const bool is_cut_short = absence->evicted || bound_is_overdue(c, session);
    return period && !is_cut_short && absence->ns < end ? end - absence->ns : 0;
}

bool grace_protects(const struct clients *c, const struct session *session)
{
    const bool back = session->write_back.presence == PRESENT && !locks_unclaimed(session);
    const bool covered = session->footprint.is_kept && !c->group->rescued;
    return time_left(c, session) && !suspension_in_force(session) && !session->write_back.cut_off &&
           (back || covered) && !MUTANT(no_grace_period); /* GP3 */
}

bool grace_has_run_out(const struct clients *c, const struct session *session)
{
    return grace_period_of(c, session) && !time_left(c, session);
}

/* A client that is heard may still be deaf: it then returns no lease, and finds no new primary. */
static bool responds(const struct clients *c, const struct session *session)
{
    const struct grant *recalled = session->recalled_grants.oldest;
    const bool overdue = session->write_back.presence != PRESENT ||
                         (recalled && now_ns(c) - recalled->since > c->timing.failover);
    if (session->absence.succeeded) /* its last signs may be younger than the last tick */
        return false;
    return session->write_back.progressed >= c->grace_looked ||
           (session->from && session->heard >= c->grace_looked && !overdue);
}

/* GP4. Without a journal the session would end and lose its changes, so it stays until it is in
 * somebody's way. */
static bool is_over(const struct clients *c, const struct session *session)
{
    return session->exclusive_count && !time_left(c, session) &&
           now_ns(c) >= session->promised_until && suspension_is_possible(session);
}

void grace_tick(struct clients *c)
{
    struct session *session, *over = NULL;
    const uint64_t now = now_ns(c), step = now - c->grace_looked;
    const bool counts = clients_may_record(c) && step < c->timing.failover; /* GP2 */
    RB_FOREACH(session, sessions, &c->sessions)
    {
        if (!grace_period_of(c, session) || responds(c, session)) {
            session->absence = (struct absence){0};
        } else if (counts) {
            session->absence.ns += step;
            over = is_over(c, session) ? session : over;
        }
    }
    c->grace_looked = now;
    if (over) /* one a tick: it is a commit */
        suspension_begin(c, over, REVOKE_LEASES);
}

static bool may_hold_locks(const struct clients *c, const struct session *session)
{
    if (locks_unclaimed(session))
        return !footprint_is_empty(session, FOOTPRINT_LOCKS);
    return locks_held_by(c, session->id);
}

void grace_each_silent(struct clients *c, silent_client_fn *each, void *ctx)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        if (session->absence.ns <= c->timing.silence || !grace_protects(c, session))
            continue;
        const struct silent_client client = {.session = session->id,
                                             .machine = session->footprint.machine,
                                             .silent_ns = session->absence.ns,
                                             .left_ns = time_left(c, session),
                                             .has_changes = session->exclusive_count ||
                                                            session->write_back.presence != PRESENT,
                                             .has_locks = may_hold_locks(c, session)};
        if (client.has_changes || client.has_locks)
            session->absence.evicted = each(ctx, &client);
    }
}
