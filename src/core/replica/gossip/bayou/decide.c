/* SPDX-License-Identifier: MIT
 *
 * decide.c: see decide.h.
 *
 *   a change waits -> this replica has the turn -> the change is carried out, to be proposed ->
 *   it is decided -> the journal takes it -> the same request finds its answer there (LZ6)
 */
#include "core/replica/gossip/bayou/decide.h"

#include <string.h>

#include "core/contract/traits.h"
#include "core/replica/clients/serve.h"
#include "core/replica/gossip/gossip.h"

#define SEAT_PART  7000u /* bytes of one object */
#define SEAT_PARTS 5u

static struct lazy *of(struct council *c)
{
    return OWNER(c, struct lazy, deciding.council);
}

/* --- the seat, as objects of the volume --- */

static struct object_key part_key(uint32_t part)
{
    return (struct object_key){OBJECT_ORPHAN, JOURNAL_OWN, 1 + part};
}

static enum err keep(struct council *c, const struct council_seat *seat)
{
    struct lazy *l = of(c);
    struct write writes[SEAT_PARTS];
    struct write_set all = {writes, 0};
    struct arena arena;
    arena_init(&arena);
    struct bytes bytes = council_seat_encode(seat, &arena);
    for (size_t at = 0; at < bytes.len; at += SEAT_PART) {
        size_t left = bytes.len - at, len = left < SEAT_PART ? left : SEAT_PART;
        INVARIANT(all.count < SEAT_PARTS);
        writes[all.count] = (struct write){.action = WRITE_PUT,
                                           .key = part_key((uint32_t)all.count),
                                           .value = {bytes.data + at, len}};
        all.count++;
    }
    journal_stop_before(l->journal, seat->time);
    enum err err = replica_commit(l->replica, &all, true);
    arena_free(&arena);
    if (err != OK)
        return err;
    l->deciding.seat = store_last_stamp(l->store);
    lazy_sync(l);
    return OK;
}

static struct bytes read_seat(const struct lazy *l, struct arena *arena)
{
    uint8_t *all = arena_alloc(arena, SEAT_PART * SEAT_PARTS);
    struct bytes bytes = {all, 0};
    for (uint32_t part = 0; part < SEAT_PARTS; part++) {
        struct object_version version;
        if (store_get(l->store, part_key(part), STAMP_MAX, &version) != OK || !version.present)
            break;
        memcpy(all + bytes.len, version.value.data, version.value.len);
        bytes.len += version.value.len;
        if (version.value.len < SEAT_PART)
            break; /* those behind it are of a longer one */
    }
    return bytes;
}

void decide_load(struct lazy *l)
{
    struct council_seat seat = {.node = 0};
    struct arena arena;
    arena_init(&arena);
    if (council_seat_decode(read_seat(l, &arena), &seat) != OK)
        seat = (struct council_seat){.node = 0};
    council_begin(&l->deciding.council, &seat, journal_time(l->journal));
    journal_stop_before(l->journal, l->deciding.council.seat.time);
    l->deciding.council.decided = journal_decided(l->journal);
    arena_free(&arena);
}

/* --- what the council asks --- */

static void say(struct council *c, uint32_t to, const struct council_message *said)
{
    struct lazy *l = of(c);
    struct message m = message_new(&l->group, MESSAGE_DECIDES);
    struct arena arena;
    arena_init(&arena);
    m.body = council_encode(said, &arena);
    send_message(&l->group, to, &m);
    arena_free(&arena);
}

static bool has_causes(struct council *c, struct bytes value)
{
    const struct lazy *l = of(c);
    struct update update;
    struct arena arena;
    arena_init(&arena);
    bool has = update_unpack(value, &arena, &update) == OK &&
               update.past.floor <= journal_time(l->journal) &&
               past_covers(journal_past(l->journal), &update.past);
    arena_free(&arena);
    return has;
}

static bool covers(struct council *c, const struct past *past)
{
    return past_covers(journal_past(of(c)->journal), past);
}

static bool stops_before(struct council *c, uint64_t time, struct stamp *made)
{
    const struct lazy *l = of(c);
    const struct past *past = journal_past(l->journal);
    *made = (struct stamp){0, journal_author(l->journal)};
    for (uint32_t i = 0; i < past->count; i++)
        if (past->last[i].node == made->node)
            *made = past->last[i];
    return journal_time(l->journal) < time;
}

static struct past made(struct council *c, struct arena *arena)
{
    const struct lazy *l = of(c);
    const struct past *past = &l->durable_past;
    struct past all = {.last = ARENA_ARRAY(arena, struct stamp, past->count + 1)};
    for (uint32_t i = 0; i < past->count; i++) {
        struct stamp last = past->last[i];
        if (last.time > c->seat.time && last.node == c->seat.made.node)
            last = c->seat.made;
        if (last.time && last.time <= c->seat.time)
            all.last[all.count++] = last;
    }
    return all;
}

static uint64_t chance(struct council *c)
{
    struct lazy *l = of(c);
    return l->env->ops->random(l->env);
}

static const struct council_ops ops = {
    .say = say,
    .keep = keep,
    .has_causes = has_causes,
    .covers = covers,
    .stops_before = stops_before,
    .made = made,
    .random = chance,
};

static bool only_orders(struct bytes value)
{
    struct update update;
    struct arena arena;
    arena_init(&arena);
    bool only = update_unpack(value, &arena, &update) == OK && update_only_orders(&update);
    arena_free(&arena);
    return only;
}

static uint64_t time_before(struct bytes value, uint64_t time, bool orders_count)
{
    struct stamp id;
    bool counts = update_id(value, &id) == OK && (orders_count || !only_orders(value));
    return counts && id.time <= time ? id.time - 1 : time;
}

static uint64_t floor_of(const struct council *c, uint64_t time, bool orders_count)
{
    if (council_is_open(c))
        time = time_before(c->seat.value, time, orders_count);
    return council_carries_value(c) ? time_before(c->value, time, orders_count) : time;
}

uint64_t decide_floor(const struct lazy *l, uint64_t time)
{
    return floor_of(&l->deciding.council, time, true);
}

uint64_t decide_floor_of_changes(const struct lazy *l, uint64_t time)
{
    return floor_of(&l->deciding.council, time, false);
}

/* --- the turn --- */

static void end_turn(struct lazy *l)
{
    journal_turn(l->journal, LEVEL_CAUSAL, 0);
    journal_take_before(l->journal, 0);
    l->deciding.offered = false;
}

static bool commits(const struct lazy *l)
{
    return contract_traits(&l->contract)->commit_order;
}

/* One does it for all, while it is there. */
static bool is_first(const struct lazy *l, uint64_t now)
{
    bool first = true;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        bool there = n->known && n->whole && now - n->heard < l->timing.failover;
        first &= !there || n->node > l->group.net->self;
    }
    return first;
}

static bool wants_order(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    if (!commits(l) || !journal_tentative(l->journal)) {
        d->tentative = 0;
        return false;
    }
    if (!d->tentative)
        d->tentative = now;
    return now >= d->next_order && (is_first(l, now) || now - d->tentative > l->timing.failover);
}

/* Of what was begun it has to be known what became of it: it holds up what could be forgotten. */
static bool wants_end(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    if (!council_is_open(&d->council))
        d->open = 0;
    else if (!d->open)
        d->open = now;
    return d->open && now - d->open > l->timing.failover;
}

static void begin_ballot(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    struct council *c = &d->council;
    bool immediate = d->wants[LEVEL_IMMEDIATE] && !d->wants[LEVEL_FORCED] && now >= d->rests;
    uint64_t time = journal_time(l->journal);
    if (!immediate && !d->wants[LEVEL_FORCED] && !wants_order(l, now) && !wants_end(l, now))
        return;
    time = immediate ? (time < c->latest ? c->latest : time) + COUNCIL_AHEAD : 0;
    council_want(c, now, time);
    if (c->turn == TURN_NONE)
        return;
    d->began = now;
    journal_take_before(l->journal, time);
}

static void propose(struct lazy *l, struct bytes value)
{
    struct council *c = &l->deciding.council;
    if (value.len <= COUNCIL_VALUE_MAX)
        council_propose(c, now_ns(l), value);
    else
        council_pass(c);
    end_turn(l);
}

/* Nobody may wait any more. */
static void rest(struct deciding *d)
{
    if (!d->wants[LEVEL_FORCED] && !d->wants[LEVEL_IMMEDIATE])
        d->since = d->told = 0;
}

/* First those who wait. */
static void use_turn(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    uint64_t time = d->council.time;
    if (!d->offered) {
        d->offered = true;
        d->wants[LEVEL_FORCED] = d->wants[LEVEL_IMMEDIATE] = false;
        journal_turn(l->journal, time ? LEVEL_IMMEDIATE : LEVEL_FORCED, time);
        calls_go_on(l->clients);
    }
    if (journal_proposal(l->journal).len) {
        propose(l, journal_proposal(l->journal));
        return;
    }
    if (clients_execute(l->clients))
        return;
    rest(d);
    if (commits(l) && journal_tentative(l->journal)) {
        struct arena arena;
        arena_init(&arena);
        d->next_order = now + l->timing.heartbeat;
        propose(l, journal_order(l->journal, &arena));
        arena_free(&arena);
    } else {
        council_pass(&d->council);
    }
}

/* It is an update as all others. */
static void spread(struct lazy *l)
{
    struct council *c = &l->deciding.council;
    struct updates updates = {.count = 1, .list = &c->value};
    struct arena arena;
    arena_init(&arena);
    struct bytes bytes = updates_pack(&updates, &arena);
    if (!l->take.busy)
        work_take(l, l->group.net->self, bytes);
    struct message m = message_new(&l->group, MESSAGE_UPDATES);
    struct env_iov payload = {(void *)(uintptr_t)bytes.data, bytes.len};
    for (uint32_t i = 0; i < l->neighbour_count && now_ns(l) >= c->due_ns; i++) {
        arena_reset(&l->group.arena);
        wire_send(l->group.net, l->neighbours[i].node, &m, &payload, 1, &l->group.arena);
    }
    if (now_ns(l) >= c->due_ns)
        c->due_ns = now_ns(l) + c->retry_ns;
    arena_free(&arena);
}

/* --- those who wait --- */

static void tell_waiting(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    uint32_t count = d->council.count, needed = d->council.time ? count : count / 2 + 1;
    if (d->told || !d->since || now - d->since < l->timing.failover)
        return;
    d->told = true;
    tell(&l->group, "a forced update (user.pactfs.update) waits: of %u replicas %u are needed",
         count, needed);
}

/* An immediate change keeps this replica from hearing what is new: it is not tried for long. */
static void tire(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    bool late = now - d->began > l->timing.failover / 2 || d->wants[LEVEL_FORCED];
    if (d->council.turn != TURN_ASKS || !d->council.time || !late)
        return;
    council_drop(&d->council);
    d->rests = now + l->timing.failover / 2;
}

static void learn(struct lazy *l, uint64_t now)
{
    struct deciding *d = &l->deciding;
    uint64_t decided = journal_decided(l->journal);
    if (decided <= d->council.decided)
        return;
    council_learned(&d->council, decided);
    if (!d->since)
        return;
    d->since = now;
    d->wants[LEVEL_FORCED] = d->wants[LEVEL_IMMEDIATE] = false;
    calls_go_on(l->clients);
    rest(d);
}

static void go_on(struct env_timer *timer)
{
    struct lazy *l = OWNER(timer, struct lazy, deciding.soon);
    struct council *c = &l->deciding.council;
    uint64_t now = now_ns(l);
    if (!l->serves || l->broken)
        return;
    learn(l, now);
    tire(l, now);
    if (c->turn == TURN_HAS)
        use_turn(l, now);
    if (c->turn != TURN_ASKS && c->turn != TURN_HAS)
        end_turn(l);
    if (c->turn == TURN_NONE)
        begin_ballot(l, now);
    if (council_has_decided(c))
        spread(l);
    tell_waiting(l, now);
}

void decide_soon(struct lazy *l)
{
    l->env->ops->timer_start(l->env, &l->deciding.soon, 0);
}

void decide_want(struct lazy *l, enum journal_level level)
{
    struct deciding *d = &l->deciding;
    if (!d->since)
        d->since = now_ns(l);
    d->wants[level] = true;
    decide_soon(l);
}

/* --- --- */

void decide_hear(struct lazy *l, uint32_t from, const struct message *m)
{
    struct council_message said;
    struct neighbour *n = neighbour_find(l, from);
    struct arena arena;
    if (!l->serves || !n)
        return;
    arena_init(&arena);
    if (council_decode(m->body, &arena, &said) == OK) {
        if (said.says == COUNCIL_PROPOSES && !has_causes(&l->deciding.council, said.value))
            gossip_ask(l, n);
        council_hear(&l->deciding.council, now_ns(l), from, &said);
        if (l->deciding.council.turn >= TURN_HAS)
            decide_soon(l);
    }
    arena_free(&arena);
}

void decide_synced(struct lazy *l)
{
    struct council *c = &l->deciding.council;
    if (!l->serves || stamp_less(l->durable, l->deciding.seat))
        return;
    council_kept(c, now_ns(l));
    if (c->turn >= TURN_HAS)
        decide_soon(l);
}

void decide_tick(struct lazy *l)
{
    struct council *c = &l->deciding.council;
    if (c->latest < journal_time(l->journal))
        c->latest = journal_time(l->journal);
    council_tick(&l->deciding.council, now_ns(l));
    go_on(&l->deciding.soon);
}

void decide_assign(struct lazy *l, const uint32_t *nodes, uint32_t count)
{
    council_assign(&l->deciding.council, nodes, count);
}

void decide_begin(struct lazy *l)
{
    l->deciding.council.ops = &ops;
    l->deciding.council.self = l->group.net->self;
    l->deciding.council.retry_ns = l->timing.retry;
    l->deciding.soon.fire = go_on;
}

void decide_end(struct lazy *l)
{
    l->env->ops->timer_stop(l->env, &l->deciding.soon);
    council_end(&l->deciding.council);
}
