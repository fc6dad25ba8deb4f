/* SPDX-License-Identifier: MIT
 *
 * poll.c: who votes. The volume itself says so: an object, written anew with each view and each
 * change of the replicas.
 *
 * Law
 *   VP1  What the log of a replica says last holds for it, committed or not.
 *   VP2  From one set of voters to the next: first a record names both, and everything is agreed on
 *       in both; when that is committed, a record names the new set alone.
 *   VP3  A replica votes with the store with which it was taken in. One that has lost its disk has
 *       forgotten what it promised: it copies the volume, and is taken in anew.
 *
 * Sources: Ongaro and Ousterhout (2014), section 6; Liskov and Cowling, "Viewstamped Replication
 * Revisited" (2012), section 4.3, for what a replica without its memory may not say.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#define POLL_FORMAT 1u

static const struct object_key poll_key = GROUP_OBJECT;

/* --- as bytes --- */

static void put_seats(struct cursor *c, const struct seats *seats)
{
    put_u8(c, (uint8_t)seats->count);
    put_u32(c, seats->write);
    put_u32(c, seats->read);
    for (uint32_t i = 0; i < seats->count; i++) {
        put_u32(c, seats->of[i].node);
        put_u8(c, (uint8_t)seats->of[i].votes);
        put_u8(c, seats->of[i].witness);
        put_u64(c, seats->of[i].life);
    }
}

/* False: they are not sound. */
static bool get_seats(struct cursor *c, struct seats *seats)
{
    seats->count = get_u8(c);
    seats->write = get_u32(c);
    seats->read = get_u32(c);
    if (seats->count > GROUP_MAX)
        return false;
    for (uint32_t i = 0; i < seats->count; i++) {
        seats->of[i].node = get_u32(c);
        seats->of[i].votes = get_u8(c);
        seats->of[i].witness = get_u8(c) != 0;
        seats->of[i].life = get_u64(c);
    }
    return !c->bad && (seats->count == 0 || seats_sound(seats));
}

struct bytes poll_encode(const struct poll *poll, uint8_t into[POLL_BYTES])
{
    struct cursor c = cursor_over(into, POLL_BYTES);
    put_u8(&c, POLL_FORMAT);
    put_u64(&c, poll->view);
    put_u32(&c, poll->primary);
    put_seats(&c, &poll->seats);
    put_seats(&c, &poll->before);
    INVARIANT(!c.bad);
    return (struct bytes){into, POLL_BYTES - cursor_left(&c)};
}

enum err poll_decode(struct bytes bytes, struct poll *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct poll poll = {0};
    if (get_u8(&c) != POLL_FORMAT)
        return ERR_DECODE;
    poll.view = get_u64(&c);
    poll.primary = get_u32(&c);
    if (!get_seats(&c, &poll.seats) || !get_seats(&c, &poll.before) || cursor_left(&c) ||
        !poll.seats.count || !poll.view)
        return ERR_DECODE;
    *out = poll;
    return OK;
}

/* --- in the log --- */

void poll_load(struct primary *p)
{
    struct votes *v = p->votes;
    struct object_version version;
    struct poll poll;
    if (store_get(p->store, poll_key, STAMP_MAX, &version) != OK || !version.present ||
        oplog_equal(p->log, oplog_at(p->log, version.stamp), oplog_at(p->log, v->poll.at)))
        return;
    if (poll_decode(version.value, &poll) != OK) {
        broke(p, ERR_CORRUPT);
        return;
    }
    if (poll.view != v->poll.view)
        v->begun = version.stamp;
    poll.at = version.stamp;
    v->poll = poll;
}

static enum err write_poll(struct primary *p, const struct seats *seats, const struct seats *before)
{
    struct poll poll = {
        .view = p->group.view.number, .primary = p->self, .seats = *seats, .before = *before};
    uint8_t bytes[POLL_BYTES] = {0};
    struct write write = {.action = WRITE_PUT, .key = poll_key, .value = poll_encode(&poll, bytes)};
    INVARIANT(seats_sound(seats));
    enum err err = replica_commit(p->replica, &(struct write_set){&write, 1}, true);
    if (err == OK)
        poll_load(p);
    return err;
}

enum err poll_begin_view(struct primary *p)
{
    return write_poll(p, &p->votes->poll.seats, &p->votes->poll.before);
}

enum err poll_found(struct primary *p)
{
    struct seats seats = {
        .count = 1, .of = {{p->self, 1, false, p->votes->life}}, .write = 1, .read = 1};
    return write_poll(p, &seats, &(struct seats){0});
}

/* --- who it is --- */

static const struct seat *our_seat(const struct primary *p)
{
    const struct seat *seat = seats_find(&p->votes->poll.seats, p->self);
    if (p->votes->poll.view < p->votes->lapse)
        return NULL; /* VR2 of rescue.c */
    if (!seat)
        seat = seats_find(&p->votes->poll.before, p->self);
    return seat && seat->life == p->votes->life ? seat : NULL; /* VP3 */
}

bool poll_has_us(const struct primary *p)
{
    return our_seat(p) != NULL;
}

bool poll_is_committed(const struct primary *p)
{
    return oplog_includes(p->log, oplog_committed(p->log), oplog_at(p->log, p->votes->poll.at));
}

bool poll_agreed(const struct primary *p)
{
    const struct votes *v = p->votes;
    bool committed = v->witness || poll_is_committed(p);
    return committed && !v->poll.before.count && poll_has_us(p);
}

bool poll_has_copy(const struct primary *p, uint32_t node)
{
    const struct seat *seat = seats_find(&p->votes->poll.seats, node);
    return !seat || !seat->witness;
}

bool poll_makes_witness(const struct primary *p, uint32_t node)
{
    const struct seats *seats = &p->votes->poll.seats;
    const struct rm_place *place = place_find(p, node);
    const struct seat *seat = seats_find(seats, node);
    uint32_t copies = 0, witnesses = 0;
    if (!seat)
        seat = seats_find(&p->votes->former, node);
    if (seat || (place && place->witness) || p->contract.witness[0])
        return seat ? seat->witness : place && place->witness;
    for (uint32_t i = 0; i < seats->count; i++)
        if (is_assigned(p, seats->of[i].node)) {
            copies += !seats->of[i].witness;
            witnesses += seats->of[i].witness;
        }
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer_joins(p, peer) && peer->node != node && !seats_find(seats, peer->node)) {
            copies += !peer->witness;
            witnesses += peer->witness;
        }
    }
    return witnesses < p->contract.witnesses &&
           copies >= p->contract.replicas - p->contract.witnesses;
}

void poll_mark_witnesses(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (seats_find(&p->votes->poll.seats, p->peers[i].node))
            p->peers[i].witness = !poll_has_copy(p, p->peers[i].node);
}

static void add_members(struct view *view, const struct seats *seats)
{
    for (uint32_t i = 0; i < seats->count; i++)
        view_add(view, seats->of[i].node);
}

struct view poll_view(const struct primary *p, uint64_t number, uint32_t primary)
{
    struct view view = {.number = number, .primary = primary};
    view.lapse = p->votes->lapse <= number ? p->votes->lapse : 0;
    add_members(&view, &p->votes->poll.seats);
    add_members(&view, &p->votes->poll.before);
    return view;
}

static bool is_joint(const struct primary *p)
{
    return p->votes->poll.before.count && !MUTANT(new_voters_alone); /* VP2 */
}

static uint64_t reach(const struct primary *p, const struct seats *seats, poll_value *value,
                      poll_need *need)
{
    uint64_t values[GROUP_MAX];
    for (uint32_t i = 0; i < seats->count; i++)
        values[i] = value(p, &seats->of[i]);
    return seats_reach(seats, values, need(seats));
}

uint64_t poll_reach(const struct primary *p, poll_value *value, poll_need *need)
{
    const struct poll *poll = &p->votes->poll;
    const uint64_t now = reach(p, &poll->seats, value, need);
    const uint64_t before = is_joint(p) ? reach(p, &poll->before, value, need) : now;
    return before < now ? before : now;
}

/* The last record that seats with `need` votes hold. A seat's rank is the number of seats whose
 * position its own includes. */
static struct log_pos position(const struct primary *p, const struct seats *seats,
                               const struct log_pos has[GROUP_MAX], uint32_t need)
{
    uint64_t ranks[GROUP_MAX] = {0};
    for (uint32_t i = 0; i < seats->count; i++)
        for (uint32_t j = 0; j < seats->count; j++)
            ranks[i] += oplog_includes(p->log, has[i], has[j]);
    const uint64_t reached = seats_reach(seats, ranks, need);
    for (uint32_t i = 0; i < seats->count; i++)
        if (ranks[i] == reached)
            return has[i];
    return LOG_START;
}

static struct log_pos position_in(const struct primary *p, const struct seats *seats,
                                  poll_held *held, poll_need *need)
{
    struct log_pos has[GROUP_MAX];
    for (uint32_t i = 0; i < seats->count; i++)
        has[i] = held(p, &seats->of[i]);
    return position(p, seats, has, need(seats));
}

struct log_pos poll_position(const struct primary *p, poll_held *held, poll_need *need)
{
    const struct poll *poll = &p->votes->poll;
    const struct log_pos now = position_in(p, &poll->seats, held, need);
    return is_joint(p) ? oplog_min(p->log, now, position_in(p, &poll->before, held, need)) : now;
}

struct log_pos poll_copies(const struct primary *p, poll_held *held, uint32_t least)
{
    struct seats copies = p->votes->poll.seats;
    struct log_pos has[GROUP_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < copies.count; i++) {
        has[i] = held(p, &copies.of[i]);
        copies.of[i].votes = !copies.of[i].witness;
        count += copies.of[i].votes;
    }
    return position(p, &copies, has, least < count ? least : count);
}

/* --- replicas come and go --- */

/* As the contract says, once all are there whose votes it speaks of. */
static void count_quorums(const struct primary *p, struct seats *seats)
{
    uint32_t all = seats_votes(seats);
    bool complete = p->contract.write_votes && all == contract_votes(&p->contract);
    seats->write = complete ? p->contract.write_votes : all / 2 + 1;
    seats->read = complete ? p->contract.read_votes : all - seats->write + 1;
}

static void take_out(struct seats *seats, uint32_t node)
{
    for (uint32_t i = 0; i < seats->count; i++)
        if (seats->of[i].node == node) {
            memmove(&seats->of[i], &seats->of[i + 1], sizeof *seats->of * (seats->count - i - 1));
            seats->count--;
        }
}

static void take_in(struct seats *seats, struct seat seat)
{
    uint32_t i = seats->count++;
    for (; i > 0 && seats->of[i - 1].node > seat.node; i--)
        seats->of[i] = seats->of[i - 1];
    seats->of[i] = seat;
}

/* One that joins and holds all that is committed. */
static bool has_caught_up(const struct primary *p, const struct peer *peer)
{
    return peer_joins(p, peer) && (peer->witness || peer->stream->mode == STREAM_WINDOW) &&
           is_assigned(p, peer->node) &&
           oplog_includes(p->log, progress_of(p, peer)->durable, oplog_committed(p->log)) &&
           now_ns(p) - peer->heard < 2 * p->timing.heartbeat + p->timing.retry;
}

/* The voters that there should be; true: others than there are. */
static bool next_seats(struct primary *p, struct seats *next)
{
    bool differs = false;
    *next = p->votes->poll.seats;
    for (uint32_t i = 0; i < p->peer_count && !differs; i++) {
        struct peer *peer = &p->peers[i];
        const struct seat *seat = seats_find(next, peer->node);
        if (!has_caught_up(p, peer))
            continue;
        if (seat && seat->life == peer->incarnation) {
            progress_event(p, peer, PEER_STOPS_JOINING); /* it was away, or had more than others */
            continue;
        }
        if (!seat && next->count == GROUP_MAX)
            continue;
        take_out(next, peer->node);
        take_in(next, (struct seat){peer->node, 1, peer->witness, peer->incarnation});
        differs = true;
    }
    for (uint32_t i = 0; i < next->count; i++) {
        const struct rm_place *place = place_find(p, next->of[i].node);
        differs |= place && place->votes != next->of[i].votes;
        if (place)
            next->of[i].votes = place->votes;
    }
    for (uint32_t i = next->count; i-- > 0;)
        if (next->of[i].node != p->self && !is_assigned(p, next->of[i].node) &&
            next->count > p->group.wanted) {
            take_out(next, next->of[i].node);
            differs = true;
        }
    count_quorums(p, next);
    return differs && seats_sound(next);
}

/* The primary of a view may have no vote in the next set: somebody who has one goes on. */
static void leave(struct primary *p)
{
    const struct seats *seats = &p->votes->poll.seats;
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct peer *peer = peer_find(p, seats->of[i].node);
        if (!peer || seats->of[i].witness ||
            !oplog_includes(p->log, progress_of(p, peer)->durable, oplog_committed(p->log)))
            continue;
        MARK(primary_left);
        lead_pass(p, peer->node);
        resign(p);
        p->stands_back_until = now_ns(p) + 10 * p->timing.failover;
        return;
    }
}

void poll_tick(struct primary *p)
{
    struct votes *v = p->votes;
    struct seats next;
    bool committed = poll_is_committed(p);
    if (!is_settled(p) || !committed || p->group.yields)
        return;
    bool changes = !v->poll.before.count && next_seats(p, &next);
    if (!v->poll.before.count && !changes)
        return;
    if (changes)
        inherit_joint_begins(p);
    else if (inherit_joint_lasts(p))
        return;
    if (!changes && !seats_find(&v->poll.seats, p->self)) {
        leave(p);
        return;
    }
    char text[256];
    enum err err = changes ? write_poll(p, &next, &v->poll.seats)
                           : write_poll(p, &v->poll.seats, &(struct seats){0});
    if (err != OK)
        return; /* another time */
    p->group.view = poll_view(p, p->group.view.number, p->self);
    tell(&p->group, "%s", view_print(&p->group.view, text, sizeof text));
    adopt_members(p);
    poll_mark_witnesses(p);
    p->agreement->heartbeat(p);
    stream_pump_all(p);
    sync_kick(p);
}
