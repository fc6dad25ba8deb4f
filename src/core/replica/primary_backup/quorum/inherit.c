/* SPDX-License-Identifier: MIT
 *
 * inherit.c: the leases of clients, where replicas vote.
 *
 * An election takes a fifth of `failover`, and a client's lease that short would be of no use. So
 * a lease can outlast the primary that granted it. The next primary inherits it: that one answers
 * reads at once, and commits changes when the lease has expired (clients/client_leases.c, H3).
 *
 * Definitions
 *   hold set   replicas without one of which nobody is elected: V - E + 1 votes (votes.h)
 *   term       the longest lease: two fifths of `failover`
 *   horizon    of a replica: on its clock, the end of every lease that rests on its word
 *
 * Invariants
 *   VI1  A lease ends within one term of the sending of a heartbeat that a hold set has answered.
 *        The primary is part of that set, with its votes.
 *   VI2  A replica that answers a heartbeat, or starts, moves its horizon to a term and a quarter
 *        from now, which covers clock rates that are wrong by a tenth. The horizon of a
 *        primary includes what it has granted. Only a resignation that is newer than the last
 *        heartbeat moves a horizon back, to that of the primary.
 *   VI3  A replica answers no heartbeat of a view before one in which it voted for another. So its
 *        vote knows of every lease that rests on its word.
 *   VI4  A vote carries the voter's horizon, and the elected primary inherits the latest one. Its
 *        voters and any hold set have a replica in common, so no lease outlasts that.
 *   VI5  A joint configuration (poll.c, VP2) lasts until the horizon at its beginning. So VI4
 *        compares sets of one configuration.
 *
 * Only votes count here, not data: a witness answers heartbeats and has a horizon like any other
 * replica, and a replica without votes is in no hold set. One that has lost its disk has lost its
 * vote, too (VP3). Horizons are in memory: a start takes the latest that there can be.
 *
 * Sessions, locks and exclusive leases need no clock. That a session exists, may hold locks or may
 * have unsent changes is committed before its client knows, so every later primary has it in its
 * log (VE2), and waits for that client (clients/locks.c, K1; clients/write_back.c, J4). A deposed
 * primary commits nothing, so it ends no session, and it answers nothing (VN2).
 *
 * Sources: Gray and Cheriton, "Leases" (1989); Chandra, Griesemer and Redstone, "Paxos Made Live"
 * (2007), section 5.2.
 */
#include "core/contract/sessions.h"
#include "core/replica/primary_backup/quorum/voting.h"

/* `server` cannot change while the volume lives; `access` can. */
static bool grants_leases(const struct primary *p)
{
    return p->contract.server == SERVER_STATEFUL;
}

static uint64_t term(const struct primary *p)
{
    return grants_leases(p) ? contract_session_timing(&p->contract).lease : 0;
}

static uint64_t with_drift(uint64_t ns)
{
    return ns + ns / 4;
}

static uint64_t horizon(const struct primary *p)
{
    uint64_t granted = clients_granted_until(p->clients), known = p->votes->inherit.horizon;
    return granted > known ? granted : known;
}

static void extend(struct primary *p, uint64_t left_ns)
{
    uint64_t most = with_drift(term(p)), end = now_ns(p) + (left_ns < most ? left_ns : most);
    if (p->votes->inherit.horizon < end)
        p->votes->inherit.horizon = end;
}

/* --- the primary --- */

/* VI1 */
uint64_t inherit_may_grant(const struct primary *p, uint64_t held)
{
    uint64_t now = now_ns(p), age = held < now ? now - held : 0;
    INVARIANT(p->part == PART_PRIMARY);
    if (MUTANT(lease_without_quorum))
        return term(p);
    return held > p->votes->passed_at && age < term(p) ? term(p) - age : 0;
}

/* VI4 */
void inherit_reign(struct primary *p)
{
    uint64_t until = horizon(p);
    INVARIANT(until <= now_ns(p) + with_drift(term(p)) || MUTANT(promise_outlasts_lease));
    clients_inherit_leases_until(p->clients, MUTANT(elected_inherits_nothing) ? 0 : until);
    inherit_joint_begins(p);
}

void inherit_joint_begins(struct primary *p)
{
    p->votes->inherit.joint_until = horizon(p);
}

/* VI5 */
bool inherit_joint_lasts(const struct primary *p)
{
    INVARIANT(p->votes->poll.before.count);
    return now_ns(p) < p->votes->inherit.joint_until && !MUTANT(joint_ends_within_leases);
}

/* --- every replica --- */

void inherit_begin(struct primary *p)
{
    p->votes->inherit.voted_in = p->votes->promise.view; /* only its last vote is on the disk */
    if (!MUTANT(start_forgets_leases))
        extend(p, UINT64_MAX); /* VI2 */
}

bool inherit_may_answer(const struct primary *p, const struct message *m)
{
    return m->heartbeat.view.number >= p->votes->inherit.voted_in || MUTANT(answers_after_vote);
}

void inherit_answers(struct primary *p, const struct message *m)
{
    struct inherit *inherit = &p->votes->inherit;
    INVARIANT(inherit_may_answer(p, m)); /* VI3 */
    if (inherit->view != m->heartbeat.view.number || inherit->serial < m->heartbeat.sent_ns)
        inherit->serial = m->heartbeat.sent_ns;
    inherit->view = m->heartbeat.view.number;
    extend(p, UINT64_MAX); /* VI2 */
}

void inherit_tell(const struct primary *p, struct message *m)
{
    uint64_t now = now_ns(p), until = horizon(p);
    INVARIANT(m->kind == MESSAGE_FLUSHED || m->kind == MESSAGE_RESIGN);
    uint64_t left = until > now ? until - now : 0;
    if (m->kind == MESSAGE_FLUSHED) {
        m->flush.leases_ns = left;
    } else {
        m->resign.leases_ns = left;
        m->resign.sent_ns = grants_leases(p) ? now : 0;
    }
}

/* VI2 */
void inherit_resigned(struct primary *p, const struct message *m)
{
    struct inherit *inherit = &p->votes->inherit;
    /* A candidate's horizon may be that of a voter, and of a later view. */
    if (!m->resign.sent_ns || m->number != inherit->view || p->part == PART_CANDIDATE ||
        (m->resign.sent_ns < inherit->serial && !MUTANT(old_resignation_counts)))
        return;
    inherit->horizon = 0;
    extend(p, m->resign.leases_ns);
}

/* VI4 */
void inherit_vote_came(struct primary *p, const struct message *vote)
{
    INVARIANT(p->part == PART_CANDIDATE);
    if (!MUTANT(vote_without_horizon))
        extend(p, vote->flush.leases_ns);
}
