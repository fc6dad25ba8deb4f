/* SPDX-License-Identifier: MIT
 *
 * lead.c: the primary of copies that vote: what it may answer, how it finds that another would do
 * better, and what it tells the registry. The law is in voting.c.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#define QUIET_AFTER 20u    /* times timing.failover */
#define KNOWN_FOR   600u   /* likewise: for so long counts how fast a primary was */
#define SLOW_US     30000u /* an answer of the others that takes longer is slow */
#define SLOW_MOST   1000000u
#define SLOW_ROUNDS 8u

/* --- what it may answer --- */

bool lead_serves(const struct primary *p)
{
    return is_settled(p) && !p->group.yielded && !p->broken;
}

static uint64_t last_agreed(const struct primary *p, const struct seat *seat)
{
    const struct peer *peer = seat_peer(p, seat);
    if (seat->node == p->self)
        return UINT64_MAX;
    return peer && peer->incarnation == seat->life ? progress_of(p, peer)->lease : 0;
}

/* VN2 */
bool votes_confirmed(const struct primary *p, uint64_t since)
{
    uint64_t agreed = poll_reach(p, last_agreed, seats_read);
    return agreed >= since || MUTANT(reads_unconfirmed) || (MUTANT(confirmed_long_ago) && agreed);
}

/* Until then others are held back from being elected. */
static bool has_lease(const struct primary *p)
{
    uint64_t held = poll_reach(p, last_agreed, seats_hold);
    return (held > p->votes->passed_at && now_ns(p) < held + p->timing.lease * 4 / 5) ||
           MUTANT(reads_unconfirmed);
}

/* Another may be elected meanwhile, and waits that long before it changes anything. */
uint64_t lead_serves_for(const struct primary *p)
{
    return inherit_may_grant(p, poll_reach(p, last_agreed, seats_hold));
}

/* Nobody has asked for anything for a while: nobody would notice at once that it is gone. */
static bool is_quiet(struct primary *p, uint64_t now)
{
    struct votes *v = p->votes;
    uint64_t requests = clients_requests(p->clients) + clients_leases_extended(p->clients);
    if (requests != v->requests || !v->busy_at)
        v->busy_at = now;
    v->requests = requests;
    return now - v->busy_at > QUIET_AFTER * p->timing.failover;
}

/* A replica that was given up while it was away, and is assigned again, takes itself for a voter
 * and does not ask to join. Only a heartbeat tells it otherwise. */
static void include_assigned(struct primary *p)
{
    for (uint32_t i = 0; i < p->group.wanted; i++)
        (void)peer_need(p, p->assigned[i].node); /* without a free place: the next time */
}

void lead_heartbeat(struct primary *p)
{
    struct votes *v = p->votes;
    uint64_t now = now_ns(p);
    include_assigned(p);
    p->quiet = is_quiet(p, now);
    if (!v->measures)
        v->measured_from = now;
    v->measures = p->group.view.count > 1; /* else nobody answers */
    v->asked = now;
    lease_heartbeat(p);
    if (p->quiet)
        as_primary(p)->next_heartbeat = now + p->timing.failover / 2;
}

void lead_pass(struct primary *p, uint32_t to)
{
    struct message m = message_new(&p->group, MESSAGE_RESIGN);
    p->votes->passed_at = now_ns(p);
    m.resign.successor = to;
    inherit_tell(p, &m);
    for (uint32_t i = 0; i < p->peer_count; i++)
        send_message(&p->group, p->peers[i].node, &m);
}

/* --- a primary that others hear late, or that hears nobody, lets another go on --- */

static void was_hasty(struct primary *p)
{
    struct votes *v = p->votes;
    v->hasty += v->hasty < HASTY_MOST;
    v->hasty_until = now_ns(p) + HASTY_FOR * p->timing.failover;
}

/* The primary before this one, which was taken for dead. */
static void lives(struct primary *p)
{
    p->votes->replaced = 0;
    if (!is_primary(p) || now_ns(p) - as_primary(p)->began > p->timing.failover)
        return; /* it may have been, and started anew */
    MARK(primary_replaced_alive);
    was_hasty(p);
}

/* The others' answers to a primary that gave way, because there were none. If they come soon, they
 * were on their way, or here: somebody was short of a processor. Who was cut off gets none. */
static void answered_late(struct primary *p)
{
    if (now_ns(p) - p->votes->deaf_at < p->timing.failover)
        was_hasty(p);
    p->votes->deaf_at = 0;
}

void lead_heard(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    lease_heard(p, from, m);
    if (from == v->replaced)
        lives(p);
    if (v->deaf_at)
        answered_late(p);
    if (!is_primary(p) || !v->measures || !votes_confirmed(p, v->measured_from))
        return;
    uint64_t took = (now_ns(p) - v->measured_from) / 1000;
    v->measures = false;
    v->rounds++;
    p->votes->answer_us =
        (uint32_t)((p->votes->answer_us * UINT64_C(7) + (took < SLOW_MOST ? took : SLOW_MOST)) / 8);
}

/* Who may be faster: it is not known how fast it was as primary, or it was twice as fast. */
static uint32_t faster(const struct primary *p, uint64_t now)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        bool known = peer->answer_at && now - peer->answer_at < KNOWN_FOR * p->timing.failover;
        if (peer_counts(p, peer) && !peer->witness && !peer_joins(p, peer) &&
            !peer_is_expelled(p, peer) && !peer->full && now - peer->heard < p->timing.suspect &&
            oplog_includes(p->log, progress_of(p, peer)->durable, oplog_committed(p->log)) &&
            (!known || peer->answer_us < p->votes->answer_us / 2))
            return peer->node;
    }
    return 0;
}

/* True: it is the primary no more. */
static bool gives_way(struct primary *p)
{
    struct votes *v = p->votes;
    uint64_t now = now_ns(p), patience = votes_patience(p) + (p->quiet ? p->timing.failover : 0);
    /* A node that moves data is not deaf. The answers may wait behind that data, in the network. */
    if (detector_links_loaded(p, 2 * patience))
        patience += 2 * p->timing.failover;
    if (p->group.view.count > 1 && now - as_primary(p)->began > patience &&
        judged_to(p) > patience && !votes_confirmed(p, judged_to(p) - patience)) {
        MARK(primary_deaf);
        v->deaf_at = now;
        resign(p);
        return true;
    }
    if (detector_margin(p)) /* stalls say nothing of the links, and an election adds to the load */
        v->rounds = 0;
    if (detector_links_loaded(p, p->timing.failover)) /* the queue would move with the primary */
        v->rounds = 0;
    uint32_t to = v->rounds >= SLOW_ROUNDS && p->votes->answer_us > SLOW_US ? faster(p, now) : 0;
    if (!to || p->group.yields)
        return false;
    MARK(primary_slow);
    tell(&p->group, "the others take %u ms to answer: handing over the primary role to node %u",
         p->votes->answer_us / 1000, to);
    lead_pass(p, to);
    resign(p);
    p->stands_back_until = now + QUIET_AFTER * p->timing.failover;
    return true;
}

/* One question at a time, for all who wait: clients_release asks for each of them again. */
bool lead_confirms(struct primary *p, uint64_t since)
{
    if (votes_confirmed(p, since) || has_lease(p))
        return true;
    if (votes_confirmed(p, p->votes->asked))
        lead_heartbeat(p);
    return false;
}

bool lead_has_room(const struct primary *p)
{
    return p->window.bytes < WINDOW_BYTES / 2 ||
           oplog_includes(p->log, oplog_committed(p->log),
                          oplog_at(p->log, p->window.first->stamp));
}

/* The more room, the greater. */
static uint64_t room(const struct primary *p, const struct seat *seat)
{
    const struct peer *peer = seat_peer(p, seat);
    uint32_t state = seat->node == p->self || !peer ? SPACE_THERE : peer->space.state;
    return 1 + SPACE_NONE - (state > SPACE_NONE ? SPACE_NONE : state);
}

enum store_space lead_space(const struct primary *p)
{
    return (enum store_space)(1 + SPACE_NONE - poll_reach(p, room, seats_write));
}

static uint64_t spares_room(const struct primary *p, const struct seat *seat)
{
    const struct peer *peer = seat_peer(p, seat);
    return peer && room_to_spare(p, peer);
}

bool lead_others_suffice(const struct primary *p)
{
    return room_others_suffice(p) && poll_reach(p, spares_room, seats_write);
}

/* --- the registry is told, for those who look for the volume --- */

static void published(struct registry_change *change)
{
    struct primary *p = change->ctx;
    struct votes *v = p->votes;
    v->publishing = false;
    v->publish_next = now_ns(p) + p->timing.failover;
    v->published = (struct view){0}; /* it may have happened, or not */
    if (change->err == OK) {
        v->published = v->publishes;
        p->revision = change->revision > p->revision ? change->revision : p->revision;
    }
}

static void publish(struct primary *p)
{
    struct votes *v = p->votes;
    bool agreed = is_settled(p) && poll_is_committed(p);
    if (v->publishing || !agreed || view_equal(&v->published, &p->group.view) || !p->revision ||
        now_ns(p) < v->publish_next)
        return;
    v->publishing = true;
    v->publishes = p->group.view;
    v->change = (struct registry_change){.done = published, .ctx = p};
    register_view(&p->group, p->registry,
                  &(struct registered){p->view_key, p->revision, &p->group.view}, &v->change);
}

/* --- time --- */

void lead_tick(struct primary *p)
{
    if (p->broken) {
        resign(p);
        return;
    }
    if (gives_way(p))
        return;
    if (is_settled(p))
        p->votes->ballots = 0;
    room_judge(p);
    if (now_ns(p) >= as_primary(p)->next_heartbeat || (p->quiet && !is_quiet(p, now_ns(p))))
        lead_heartbeat(p);
    poll_tick(p);
    if (!is_primary(p)) /* it has no vote any more */
        return;
    for (uint32_t i = 0; i < p->peer_count; i++)
        join_tick(p, &p->peers[i]);
    publish(p);
}
