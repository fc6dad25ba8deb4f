/* SPDX-License-Identifier: MIT
 *
 * role.c: see role.h.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

#define TO(role) (1u << ROLE_##role)

bool role_may_follow(enum replica_role now, enum replica_role next)
{
    static const unsigned arrows[] = {
        [ROLE_STARTING] = TO(JOINING) | TO(BACKUP) | TO(PRIMARY),
        [ROLE_JOINING] = TO(JOINING) | TO(BACKUP) | TO(PRIMARY),
        [ROLE_BACKUP] = TO(JOINING) | TO(BACKUP) | TO(CANDIDATE) | TO(PRIMARY),
        [ROLE_CANDIDATE] = TO(JOINING) | TO(BACKUP) | TO(PRIMARY),
        [ROLE_PRIMARY] = TO(JOINING) | TO(BACKUP),
    };
    return arrows[now] >> next & 1;
}

/* Nothing is sent or answered in the name of this term any more. */
static void end_term(struct primary *p)
{
    clients_end_term(p->clients);
    if (p->durability.fenced && !p->votes) /* M7 */
        durability_forget(p);
    export_reset(p);
    p->group.yielded = false;
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        stream_stop(peer);
        peer->stream->no_log = LOG_START;
        repair_withdraw(p->repair, peer->node);
    }
}

void role_enter(struct primary *p, enum replica_role next)
{
    struct role *role = &p->role;
    INVARIANT(role_may_follow(role->kind, next)); /* RO1 */
    if (role->kind == ROLE_PRIMARY)
        end_term(p);
    if (role->kind == ROLE_PRIMARY || next == ROLE_PRIMARY)
        memset(&role->as, 0, sizeof role->as); /* RO2 */
    else if (next == ROLE_CANDIDATE)
        role->as.other.candidacy = (struct candidacy){.since = now_ns(p)};
    role->kind = next;
}

void role_move_peer(struct primary *p, uint32_t to, uint32_t from)
{
    if (is_primary(p)) {
        struct progress *followers = as_primary(p)->followers;
        followers[to] = followers[from];
        followers[from] = (struct progress){.membership = PEER_OUTSIDE};
    } else if (is_candidate(p)) {
        enum flush_answer *answers = as_candidate(p)->answers;
        answers[to] = answers[from];
        answers[from] = FLUSH_AWAITED;
    }
}

/* --- a new view --- */

/* The silence of the others counts from now. */
static void restart_timeouts(struct primary *p)
{
    const uint64_t now = now_ns(p);
    detector_reset(p);
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        peer->heard = now;
        peer->lost = 0;
    }
    if (!is_primary(p))
        *as_follower(p) = (struct following){.heard = now};
}

void adopt_members(struct primary *p)
{
    const struct view *view = &p->group.view;
    for (struct peer *peer = p->peers; is_primary(p) && peer < p->peers + p->peer_count; peer++)
        progress_event(p, peer, view_has(view, peer->node) ? PEER_IS_IN_VIEW : PEER_IS_NOT_IN_VIEW);
    for (uint32_t i = 0; i < view->count; i++) {
        struct peer *peer = peer_need(p, view->members[i]);
        INVARIANT(peer || view->members[i] == p->self);
        if (peer && is_primary(p))
            progress_event(p, peer, PEER_IS_IN_VIEW);
    }
}

static void begin_term(struct primary *p)
{
    struct term *term = as_primary(p);
    term->began = now_ns(p);
    term->inherited = oplog_last(p->log);
    p->group.term++;
    p->group.term_from = p->group.view.number;
    p->group.rescued = p->rescued;
    p->rescued = false;
    oplog_limit_commit(p->log);
    replica_succeed(p->replica);
    /* Mounts may still have files open that were made in what is lost: nobody else's file may get
     * their numbers, so counting ends. The first term after a lapse may have a later view. */
    if (p->group.view.lapse)
        numbering_keep_off(replica_numbering(p->replica), DRAWN_INO);
}

void become_primary(struct primary *p)
{
    INVARIANT(p->group.whole && p->group.view.primary == p->self); /* L7 */
    repair_copy_stop(p->repair);
    role_enter(p, ROLE_PRIMARY);
    restart_timeouts(p);
    adopt_members(p);
    durability_recovered(p);
    begin_term(p);
    clients_begin_term(p->clients);
    p->agreement->heartbeat(p);
    sync_kick(p);
    commit_advance(p);
}

void follower_assume_leases(struct primary *p)
{
    if (!p->votes) /* where replicas vote, their votes carry the horizon: quorum/inherit.c */
        clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
}

static void follow_anew(struct primary *p, enum replica_role role)
{
    role_enter(p, role);
    restart_timeouts(p);
    follower_assume_leases(p);
}

void become_follower(struct primary *p, bool member)
{
    const bool is_backup = member && (p->group.whole || MUTANT(torn_takes_part));
    if (!member || is_primary(p))
        repair_copy_stop(p->repair);
    follow_anew(p, is_backup ? ROLE_BACKUP : ROLE_JOINING);
    adopt_members(p);
    shutdown_follow(p);
}

void step_down(struct primary *p)
{
    INVARIANT(is_primary(p));
    follow_anew(p, ROLE_BACKUP);
}
