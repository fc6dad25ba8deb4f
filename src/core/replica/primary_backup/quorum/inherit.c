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
 *              (clients/lease_horizon.h)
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
#include "core/replica/primary_backup/private.h"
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

static uint64_t left_of(const struct primary *p, uint64_t until)
{
    return until > now_ns(p) ? until - now_ns(p) : 0;
}

static void learn(struct primary *p, enum lease_news_kind kind, uint64_t left_ns)
{
    clients_learn_leases(p->clients, (struct lease_news){kind, left_ns});
}

/* --- the primary --- */

/* VI1 */
uint64_t inherit_may_grant(const struct primary *p, uint64_t held)
{
    uint64_t now = now_ns(p), age = held < now ? now - held : 0;
    INVARIANT(is_primary(p));
    if (MUTANT(lease_without_quorum))
        return term(p);
    return held > p->votes->passed_at && age < term(p) ? term(p) - age : 0;
}

/* VI4 */
void inherit_begin_term(struct primary *p)
{
    learn(p, LEASES_OF_VOTER, left_of(p, clients_horizon(p->clients)->granted)); /* its own vote */
    if (MUTANT(elected_inherits_nothing))
        learn(p, LEASES_NONE, 0);
    inherit_joint_begins(p);
}

void inherit_joint_begins(struct primary *p)
{
    p->votes->inherit.joint_until = horizon_end(clients_horizon(p->clients));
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
    learn(p, LEASES_POSSIBLE, 0); /* VI2 */
}

void inherit_tell(const struct primary *p, struct message *m)
{
    const uint64_t left = left_of(p, horizon_end(clients_horizon(p->clients)));
    INVARIANT(m->kind == MESSAGE_FLUSHED || m->kind == MESSAGE_RESIGN);
    if (m->kind == MESSAGE_FLUSHED) {
        m->flush.leases_ns = left;
    } else {
        m->resign.leases_ns = left;
        m->resign.sent_ns = grants_leases(p) ? now_ns(p) : 0;
    }
}

/* VI2 */
void inherit_resigned(struct primary *p, const struct message *m)
{
    struct inherit *inherit = &p->votes->inherit;
    /* A candidate's horizon may be that of a voter, and of a later view. */
    if (!m->resign.sent_ns || m->number != inherit->view || is_candidate(p) ||
        (m->resign.sent_ns < inherit->serial && !MUTANT(old_resignation_counts)))
        return;
    learn(p, LEASES_OF_PREDECESSOR, m->resign.leases_ns);
}

/* VI4 */
void inherit_vote_came(struct primary *p, const struct message *vote)
{
    INVARIANT(is_candidate(p));
    if (!MUTANT(vote_without_horizon))
        learn(p, LEASES_OF_VOTER, vote->flush.leases_ns);
}
