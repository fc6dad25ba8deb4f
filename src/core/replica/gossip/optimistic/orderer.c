/* SPDX-License-Identifier: MIT
 *
 * orderer.c: which replica orders what clients ask for, and when it answers. All that reach each
 * other follow one; it makes their changes into updates (replica/gossip), and the others store
 * these before it answers. So they behave like one copy. Who is cut off from it follows another,
 * and then both sides go on: their updates are concurrent, and lazy/ puts them together when the
 * sides meet.
 *
 * Definitions
 *   follows  a replica says whom it takes for the one that orders. What it has heard of that one
 *            is said with it, by that one's clock
 *   agrees   it follows this replica, which has all that it had then
 *   gone     it has not agreed for `suspect` while this replica looked: nobody waits for it
 *   joined   it agrees, and has all that was ever answered here
 *
 * Law
 *   OR1  A replica follows one at a time. It leaves that one when it has not heard of it for
 *        `suspect`, or has heard that it orders no more.
 *   OR2  Who orders answers only while all that are not gone have agreed within `lease`. With OR1
 *        and lease < suspect, two that both order have not heard of each other for a while.
 *   OR3  One begins to order when it has all that those had who follow it.
 *   OR4  What is answered, and what that rests on, is on the disks of all who have joined.
 *   OR5  When two that order hear of each other, the one with the greater number follows the other
 *        as soon as that has nearly all that it has.
 *
 * Sources: Gray and Cheriton, "Leases" (1989), for OR2; Davidson, "Optimism and consistency in
 * partitioned distributed database systems" (1984), for why both sides may go on.
 */
#include "core/replica/gossip/optimistic/orderer.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/replica/gossip/optimistic/private.h"

#define NEARLY 64u /* updates: so many may be missing where one goes that has ordered */
#define SLOWLY 4u  /* times `suspect`: for who is heard, and does not agree */

enum { BEAT_REIGNS = 1, BEAT_LEAVES = 2, BEAT_FORM = 1 };

/* --- what replicas say: who follows whom --- */

struct beat {
    bool reigns, leaves;
    uint32_t follows;
    uint64_t clock, heard; /* the sender's; that of the receiver, as it was heard last */
    struct past past;
};

static struct bytes beat_encode(const struct beat *beat, struct arena *arena)
{
    size_t room = 22 + PAST_BYTES(beat->past.count);
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    struct bytes bytes = {c.at, room};
    put_u8(&c, BEAT_FORM);
    put_u8(&c, (uint8_t)((beat->reigns ? BEAT_REIGNS : 0) | (beat->leaves ? BEAT_LEAVES : 0)));
    put_u32(&c, beat->follows);
    put_u64(&c, beat->clock);
    put_u64(&c, beat->heard);
    put_past(&c, &beat->past);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return bytes;
}

static enum err beat_decode(struct bytes bytes, struct arena *arena, struct beat *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c), flags = get_u8(&c);
    *out = (struct beat){.reigns = flags & BEAT_REIGNS, .leaves = flags & BEAT_LEAVES};
    out->follows = get_u32(&c);
    out->clock = get_u64(&c);
    out->heard = get_u64(&c);
    out->past = get_past(&c, arena);
    return c.bad || form != BEAT_FORM || cursor_left(&c) ? ERR_DECODE : OK;
}

static uint32_t self(const struct orderer *o)
{
    return o->l->group.net->self;
}

static void say(struct orderer *o, const struct companion *to)
{
    struct message m = message_new(&o->l->group, MESSAGE_ORDERER_BEAT);
    struct beat beat = {.reigns = o->reigns,
                        .leaves = o->leaves,
                        .follows = o->follows,
                        .clock = now_ns(o->l),
                        .heard = to->clock,
                        .past = *journal_past(o->l->journal)};
    arena_reset(&o->l->told);
    m.body = beat_encode(&beat, &o->l->told);
    send_message(&o->l->group, to->node, &m);
}

static void say_all(struct orderer *o)
{
    for (uint32_t i = 0; i < o->count; i++)
        say(o, &o->companions[i]);
    o->next_beat = now_ns(o->l) + o->l->timing.heartbeat;
}

/* --- the others --- */

static struct companion *find(struct orderer *o, uint32_t node)
{
    for (uint32_t i = 0; i < o->count; i++)
        if (o->companions[i].node == node)
            return &o->companions[i];
    return NULL;
}

static void move(struct companion *to, const struct companion *from)
{
    *to = *from;
    to->past.last = to->room;
}

/* As the volume's replicas are now. */
static void take_companions(struct orderer *o)
{
    const struct lazy *l = o->l;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < o->count; i++)
        if (neighbour_find(o->l, o->companions[i].node)) {
            if (kept != i)
                move(&o->companions[kept], &o->companions[i]);
            kept++;
        }
    o->count = kept;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        if (find(o, l->neighbours[i].node))
            continue;
        struct companion *c = &o->companions[o->count++];
        *c = (struct companion){.node = l->neighbours[i].node};
        c->past.last = c->room;
    }
}

static uint64_t latest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static bool is_heard(const struct orderer *o, const struct companion *c)
{
    return c->heard && now_ns(o->l) - c->heard < o->l->timing.suspect;
}

static bool has_lease(const struct orderer *o, const struct companion *c)
{
    return c->agreed && now_ns(o->l) - c->agreed < o->l->timing.lease;
}

static bool agrees(const struct orderer *o, const struct companion *c)
{
    return has_lease(o, c) && past_covers(journal_past(o->l->journal), &c->past);
}

static bool has(const struct orderer *o, const struct companion *c, const struct past *past)
{
    const struct neighbour *n = neighbour_find(o->l, c->node);
    return n && n->known && n->whole && past_covers(&n->has, past);
}

/* --- what is answered: OR4 --- */

static void extent_take(struct extent *extent, const struct orderer *o)
{
    extent->stamp = o->l->durable;
    past_copy(&extent->past, &o->l->durable_past);
}

static bool all_have(const struct orderer *o, const struct past *past)
{
    for (uint32_t i = 0; i < o->count; i++)
        if (o->companions[i].joined && !has(o, &o->companions[i], past))
            return false;
    return true;
}

static void commit(struct orderer *o)
{
    struct group *group = &o->l->group;
    for (;;) {
        if (!o->awaits && !stamp_less(o->answered.stamp, o->l->durable))
            return;
        if (!o->awaits)
            extent_take(&o->awaited, o);
        o->awaits = !all_have(o, &o->awaited.past);
        if (o->awaits)
            return;
        o->answered.stamp = o->awaited.stamp;
        past_copy(&o->answered.past, &o->awaited.past);
        group->committed = group->stable = o->answered.stamp;
        clients_release(o->l->clients);
    }
}

void orderer_stored(struct orderer *o)
{
    if (!o)
        return;
    if (o->reigns)
        commit(o);
    else
        o->l->group.committed = o->l->group.stable = o->l->durable;
}

/* --- who is gone, who has joined --- */

static void look_at(struct orderer *o, struct companion *c)
{
    uint64_t since = latest(latest(c->agreed, o->awake), o->claimed);
    uint64_t patience = o->l->timing.suspect * (is_heard(o, c) ? SLOWLY : 1);
    bool agreed = agrees(o, c);
    if (c->gone && agreed)
        c->gone = false;
    else if (!c->gone && !has_lease(o, c) && now_ns(o->l) - since > patience)
        c->gone = true;
    if (c->gone)
        c->joined = false;
    else if (agreed && o->reigns && !c->joined && has(o, c, &o->answered.past))
        c->joined = true;
}

/* --- beginning and ceasing to order --- */

static void begin(struct orderer *o)
{
    struct lazy *l = o->l;
    for (uint32_t i = 0; i < o->count; i++)
        if (!o->companions[i].gone && !agrees(o, &o->companions[i]))
            return; /* OR3 */
    if (!stamp_equal(l->durable, store_last_stamp(l->store)))
        return; /* in a moment */
    o->reigns = true;
    o->awaits = false;
    extent_take(&o->answered, o);
    l->group.committed = l->group.stable = o->answered.stamp;
    l->group.term++;
    clients_learn_leases(l->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
    clients_begin_term(l->clients);
    tell(&l->group, "this replica now orders the changes of the reachable replicas");
    say_all(o);
}

static void cease(struct orderer *o)
{
    if (!o->reigns)
        return;
    clients_end_term(o->l->clients);
    o->reigns = o->awaits = false;
    for (uint32_t i = 0; i < o->count; i++)
        o->companions[i].joined = false;
    o->l->group.committed = o->l->group.stable = o->l->durable;
}

static void follow(struct orderer *o, uint32_t node)
{
    cease(o);
    o->follows = node;
    o->claimed = now_ns(o->l);
    for (uint32_t i = 0; i < o->count; i++) {
        o->companions[i].gone = false;
        o->companions[i].agreed = 0;
    }
    say_all(o);
}

/* --- whom to follow: OR1, OR5 --- */

/* The first of those that are heard and order, or (with `any`) would like to. */
static struct companion *first_claiming(struct orderer *o, bool any)
{
    struct companion *first = NULL;
    for (uint32_t i = 0; i < o->count; i++) {
        struct companion *c = &o->companions[i];
        bool claims = is_heard(o, c) && c->follows == c->node && (c->reigns || any);
        if (claims && (!first || c->node < first->node))
            first = c;
    }
    return first;
}

/* This one orders, and so does another. */
static bool gives_way(const struct orderer *o, const struct companion *rival)
{
    const struct neighbour *n = neighbour_find(o->l, rival->node);
    if (!rival->reigns)
        return false;
    if (!orderer_serves(o))
        return true;
    return rival->node < self(o) && n && gossip_lacks(o->l, n) <= NEARLY;
}

static void choose(struct orderer *o)
{
    const struct companion *leader = find(o, o->follows);
    const struct companion *reigning = first_claiming(o, false), *any = first_claiming(o, true);
    if (o->reigns) {
        if (reigning && gives_way(o, reigning))
            follow(o, reigning->node);
        return;
    }
    bool bound = leader && is_heard(o, leader) && leader->follows == leader->node;
    if (bound && (leader->reigns || !reigning))
        return; /* OR1 */
    uint32_t wanted = reigning ? reigning->node : any && any->node < self(o) ? any->node : self(o);
    if (wanted != o->follows)
        follow(o, wanted);
}

/* --- what arrives, and time --- */

void orderer_heard(struct orderer *o, uint32_t from, const struct message *m)
{
    struct companion *c = o ? find(o, from) : NULL;
    struct arena arena;
    struct beat beat;
    arena_init(&arena);
    if (c && o->l->serves && beat_decode(m->body, &arena, &beat) == OK) {
        c->heard = beat.leaves ? 0 : now_ns(o->l);
        c->clock = beat.clock;
        c->follows = beat.follows;
        c->reigns = beat.reigns;
        past_copy(&c->past, &beat.past);
        c->agreed = beat.follows == self(o) && beat.heard > o->claimed ? beat.heard : 0;
        if (beat.leaves && o->follows == self(o))
            c->gone = true;
        if (c->node == o->follows && c->follows == c->node)
            say(o, c);
    }
    arena_free(&arena);
}

void orderer_tick(struct orderer *o)
{
    if (!o || !o->l->serves || o->leaves)
        return;
    uint64_t now = now_ns(o->l);
    if (!o->awake || now - o->looked > o->l->timing.heartbeat)
        o->awake = now; /* who stood still has heard nobody */
    o->looked = now;
    take_companions(o);
    choose(o);
    for (uint32_t i = 0; i < o->count && o->follows == self(o); i++)
        look_at(o, &o->companions[i]);
    if (o->follows == self(o) && !o->reigns)
        begin(o);
    o->l->group.view.primary = o->follows;
    if (now >= o->next_beat)
        say_all(o);
    orderer_stored(o);
    reclaim_tick(o);
    undone_tick(o);
}

/* --- what is asked --- */

bool orderer_leads(const struct orderer *o)
{
    return !o || o->reigns;
}

bool orderer_serves(const struct orderer *o)
{
    for (uint32_t i = 0; o && i < o->count; i++)
        if (!o->companions[i].gone && !has_lease(o, &o->companions[i]))
            return false;
    return orderer_leads(o);
}

bool orderer_excludes(struct orderer *o, uint32_t node)
{
    const struct companion *c = o && o->reigns ? find(o, node) : NULL;
    return c && c->gone;
}

bool orderer_parted(const struct orderer *o)
{
    for (uint32_t i = 0; o && i < o->count; i++) {
        const struct neighbour *n = neighbour_find(o->l, o->companions[i].node);
        if (!has(o, &o->companions[i], &o->answered.past) ||
            !past_covers(journal_past(o->l->journal), &n->has))
            return true;
    }
    return false;
}

bool orderer_follows(const struct orderer *o)
{
    const struct companion *leader = o ? find((struct orderer *)(uintptr_t)o, o->follows) : NULL;
    return leader && leader->reigns && is_heard(o, leader);
}

bool orderer_busy(const struct orderer *o)
{
    return o && o->reclaiming.busy;
}

/* --- beginning and end --- */

struct orderer *orderer_new(struct lazy *l)
{
    struct orderer *o = zalloc(sizeof *o);
    o->l = l;
    o->answered.past.last = o->answered.room;
    o->awaited.past.last = o->awaited.room;
    return o;
}

void orderer_leave(struct orderer *o)
{
    if (!o || o->leaves)
        return;
    cease(o);
    o->follows = 0;
    o->leaves = true;
    say_all(o);
}

void orderer_return(struct orderer *o)
{
    if (o)
        o->leaves = false;
}

void orderer_free(struct orderer *o)
{
    if (!o)
        return;
    request_free(&o->reclaiming.request);
    free(o);
}

void orderer_abandon(struct orderer *o)
{
    if (o)
        request_abandon(&o->reclaiming.request);
    free(o);
}
