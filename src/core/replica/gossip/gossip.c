/* SPDX-License-Identifier: MIT
 *
 * gossip.c: what replicas tell each other. Each says now and then what it has on its disk; who
 * knows that somebody lacks something may tell it, whoever made it. So news goes round as long as
 * there is some way, and nobody needs to be there at the same time as its author.
 *
 * Law
 *   LG1  What a replica says that it has is on its disk.
 *   LG2  An update is forgotten when every replica that the volume shall have has said that it has
 *        it, and all that any of them had made before it said so is here (LZ5 of journal.h).
 *        Replicas that are excused do not count (retention.h).
 *   LG3  While something is proposed, or accepted and not known to be decided, its time may come
 *        yet: nobody says that it makes nothing earlier.
 *   LG4  Who lacks something that the others have forgotten is rebuilt (rebuild/rebuild.h). Each
 *        replica reports the newest floor that it knows of, so the first peer tells a stale one.
 *   LG6  A replica that has heard no majority for twice `failover` numbers its updates after those
 *        of the majority. So they are replayed last, as an offline client's are, and as Bayou
 *        commits them. An orderer does so as soon as it answers without a majority.
 *   LG7  Updates that were all known are acknowledged only in the next round, and their sender
 *        waits for that. So a pushed stream does not come from every replica that has it. Most
 *        updates are pulled instead (pull.h).
 *   LG8  While all replicas are heard and have forgotten all updates, each only tells the others
 *        twice in `failover` that it is there.
 *
 * Sources: Demers et al., "Epidemic algorithms for replicated database maintenance" (1987); Wuu and
 * Bernstein, "Efficient solutions to the replicated log and dictionary problems" (1984): when a log
 * may be cut.
 */
#include <string.h>

#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/omitted.h"
#include "core/replica/gossip/optimistic/orderer.h"
#include "core/store/replicate.h"

/* Release 0.6 sets 4. */
enum { HAVE_ASKS = 1, HAVE_WHOLE = 2, HAVE_BARRIER = 8 };

struct bytes have_encode(const struct have *have, struct arena *arena)
{
    const bool barrier = have->barrier.question || have->barrier.answer;
    size_t room = 21 + PAST_BYTES(have->past.count) + 4 * (size_t)have->count;
    room += barrier ? BARRIER_REPORT_BYTES : 0;
    room += have->retention.present ? retention_report_bytes(&have->retention) : 0;
    room += have->discarded.until ? DISCARDED_BYTES(have->discarded.count) : 0;
    INVARIANT(have->retention.present || !have->discarded.until);
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    struct bytes bytes = {c.at, room};
    put_u8(&c, (uint8_t)((have->asks ? HAVE_ASKS : 0) | (have->whole ? HAVE_WHOLE : 0) |
                         (barrier ? HAVE_BARRIER : 0)));
    put_u64(&c, have->time);
    put_past(&c, &have->past);
    put_u64(&c, have->numbered);
    put_u32(&c, have->count);
    for (uint32_t i = 0; i < have->count; i++)
        put_u32(&c, have->nodes[i]);
    if (barrier) {
        put_u64(&c, have->barrier.question);
        put_u64(&c, have->barrier.answer);
        put_u8(&c, have->barrier.closes);
    }
    if (have->retention.present)
        put_retention_report(&c, &have->retention);
    if (have->discarded.until)
        put_discarded(&c, &have->discarded);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return bytes;
}

enum err have_decode(struct bytes bytes, struct arena *arena, struct have *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint32_t flags = get_u8(&c);
    *out = (struct have){.asks = flags & HAVE_ASKS, .whole = flags & HAVE_WHOLE};
    out->time = get_u64(&c);
    out->past = get_past(&c, arena);
    out->numbered = get_u64(&c);
    out->count = get_u32(&c);
    if (c.bad || out->count > GROUP_MAX)
        return ERR_DECODE;
    for (uint32_t i = 0; i < out->count; i++)
        out->nodes[i] = get_u32(&c);
    if (flags & HAVE_BARRIER) {
        out->barrier.question = get_u64(&c);
        out->barrier.answer = get_u64(&c);
        out->barrier.closes = get_u8(&c) != 0;
    }
    if (!c.bad && cursor_left(&c))
        out->retention = get_retention_report(&c, arena);
    if (!c.bad && cursor_left(&c))
        out->discarded = get_discarded(&c);
    return c.bad || cursor_left(&c) ? ERR_DECODE : OK;
}

struct neighbour *neighbour_find(struct lazy *l, uint32_t node)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        if (l->neighbours[i].node == node)
            return &l->neighbours[i];
    return NULL;
}

/* --- saying what is here: LG1 --- */

/* LG4. A restored disk's last acknowledgement may have reached only one replica. If the stale
 * replica exchanged updates with another one first, its salvage would repeat them. */
static uint64_t newest_floor(const struct lazy *l, const struct neighbour *to)
{
    uint64_t floor = journal_past(l->journal)->floor;
    if (l->trim.busy && l->trim.floor.among == AMONG_ALL && l->trim.floor.time > floor)
        floor = l->trim.floor.time;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (n != to && n->whole && n->has.floor > floor)
            floor = n->has.floor;
    }
    return floor;
}

/* LG4, likewise. */
static const struct discarded *newest_discarded(const struct lazy *l, const struct neighbour *to)
{
    const struct discarded *newest = journal_discarded(l->journal);
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (n != to && n->confirms && n->discarded.until > newest->until)
            newest = &n->discarded;
    }
    return newest;
}

static void add_fields(const struct lazy *l, const struct neighbour *to, struct message *m)
{
    m->have.incarnation = l->incarnation;
    m->have.your_incarnation = to ? to->incarnation : 0;
    m->have.floor = newest_floor(l, to);
    m->have.rebuilding = rebuild_isolates(l);
    m->have.seen_time = m->have.rebuilding ? journal_time(l->journal) : 0;
    m->have.space_state = l->refused == ERR_NOSPC ? SPACE_NONE : SPACE_THERE;
    if (to)
        pull_describe(l, to, m);
}

/* Nothing is made here with this time or an earlier one, and the others may rely on it. */
static uint64_t acknowledged_time(const struct lazy *l)
{
    uint64_t time = rebuild_limit(l, decide_floor(l, l->durable_time)); /* LG3 */
    uint64_t floor = l->durable_past.floor;
    return comparison_holds_back(l->comparison) && floor < time ? floor : time;
}

void gossip_tell(struct lazy *l, uint32_t to, bool asks)
{
    struct message m = message_new(&l->group, MESSAGE_HAVE);
    struct have have = {.asks = asks && !(MUTANT(gossip_never_asks) && l->serves),
                        .whole = l->serves && !rebuild_isolates(l)};
    const struct neighbour *n = neighbour_find(l, to);
    add_fields(l, n, &m);
    have.asks &= !m.have.rebuilding;
    if (have.whole) {
        have.time = acknowledged_time(l);
        have.past = l->durable_past;
        have.numbered = l->durable_numbered;
        have.barrier = peer_barrier_report(n);
        have.retention = retention_report(l, n);
        if (n && n->known)
            have.discarded = *newest_discarded(l, n);
    }
    have.nodes[have.count++] = l->group.net->self;
    for (uint32_t i = 0; i < l->neighbour_count && have.count < GROUP_MAX; i++)
        have.nodes[have.count++] = l->neighbours[i].node;
    arena_reset(&l->told);
    m.body = have_encode(&have, &l->told);
    send_message(&l->group, to, &m);
}

/* --- hearing what others have --- */

static void note_neighbour(struct lazy *l, struct neighbour *n, const struct have *have)
{
    n->heard = now_ns(l);
    n->whole = have->whole;
    n->known = true;
    n->wait = 0;
    n->wants = have->asks;
    n->time = have->time;
    n->numbered = have->numbered;
    past_copy(&n->has, &have->past);
    n->discarded = have->discarded;
    n->count = have->count;
    memcpy(n->nodes, have->nodes, sizeof n->nodes);
}

/* What add_fields has said. */
static void note_fields(struct lazy *l, struct neighbour *n, const struct message *m)
{
    bool news = m->have.incarnation != n->incarnation;
    n->incarnation = m->have.incarnation;
    n->full = m->have.space_state != 0;
    n->rebuilding = m->have.rebuilding;
    n->echoes = m->have.your_incarnation == l->incarnation;
    n->retention.refused &= !news;
    if (!l->serves)
        return;
    if (m->have.rebuilding) /* its clients have seen that time, and will come here */
        journal_stop_before(l->journal, m->have.seen_time);
    rebuild_heard(l, n, m->have.floor, n->echoes);
    if (news && !n->wants)
        gossip_tell(l, n->node, false);
}

/* One that has no copy: it asks one of the others at a time. */
static void give_copy(struct lazy *l, struct neighbour *n)
{
    if (n->whole && repair_offers(l->repair, n->node))
        repair_withdraw(l->repair, n->node);
    if (n->whole || !n->wants)
        return;
    if (!repair_offers(l->repair, n->node))
        l->retention.given_time = journal_time(l->journal);
    repair_offer(l->repair, n->node);
}

void gossip_ask(struct lazy *l, struct neighbour *n)
{
    uint64_t now = now_ns(l);
    if (n->asked && now - n->asked < l->timing.retry)
        return;
    n->asked = now;
    gossip_tell(l, n->node, true);
}

void gossip_have(struct lazy *l, uint32_t from, const struct message *m)
{
    struct neighbour *n = neighbour_find(l, from);
    struct arena arena;
    struct have have;
    arena_init(&arena);
    enum err err = have_decode(m->body, &arena, &have);
    if (!n) { /* it leaves, and waits until what was done there is here */
        if (err == OK && l->serves && have.asks)
            gossip_tell(l, from, false);
        arena_free(&arena);
        return;
    }
    if (err == OK) {
        note_neighbour(l, n, &have);
        pull_heard(l, n, m);
        note_fields(l, n, m);
        retention_heard(l, n, &have, m->have.your_incarnation == l->incarnation);
        peer_barrier_heard(l, n, have.barrier, m->version);
    }
    arena_free(&arena);
    if (err != OK || !l->serves || rebuild_isolates(l))
        return;
    orderer_stored(l->orderer);
    give_copy(l, n);
    council_repeat(&l->deciding.council);
    if (n->wants)
        gossip_tell(l, from, false);
    if (n->whole && !n->retention.parted && l->spread.how != PROPAGATE_PUSH &&
        !n->taking.offer_ns && !past_covers(journal_past(l->journal), &n->has))
        gossip_ask(l, n);
    gossip_pump(l);
}

void gossip_updates(struct lazy *l, uint32_t from, const struct message *m)
{
    struct neighbour *n = neighbour_find(l, from);
    if ((n && pull_answered(l, n, m)) || m->updates.is_sample)
        return;
    if (l->serves && !(n && (rebuild_awaits(l, n) || n->retention.parted)))
        work_take(l, from, m->payload);
}

/* It is on the disk: whoever has told it may know. */
void gossip_synced(struct lazy *l)
{
    pull_go_on(l); /* the next pull says it too */
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        if (l->neighbours[i].owed) {
            l->neighbours[i].owed = false;
            gossip_tell(l, l->neighbours[i].node, false);
        }
    gossip_pump(l);
}

/* --- telling others --- */

static bool may_give(const struct lazy *l, const struct neighbour *n)
{
    return n->known && n->whole && !n->retention.parted && !rebuild_isolates(l) &&
           !rebuild_awaits(l, n);
}

bool gossip_may_spread(const struct lazy *l, const struct neighbour *n)
{
    if (MUTANT(gossip_tells_unasked) || MUTANT(gossip_tells_only_asked))
        return n->wants || MUTANT(gossip_tells_unasked);
    return n->wants || spread_tells(&l->spread, l->interested);
}

static bool may_tell(const struct lazy *l, const struct neighbour *n, uint64_t now)
{
    return now >= n->wait && gossip_may_spread(l, n) && !transfer_pending(&n->told, l->group.net) &&
           !past_covers(&n->has, journal_past(l->journal));
}

void gossip_pump(struct lazy *l)
{
    uint64_t now = now_ns(l);
    pull_go_on(l);
    for (uint32_t i = 0; i < l->neighbour_count && l->serves && !l->broken; i++) {
        struct neighbour *n = &l->neighbours[i];
        if (!l->give.busy && may_give(l, n) &&
            (pull_is_asked(&n->giving) || (may_tell(l, n, now) && pull_pushes(l, n)))) {
            work_give(l, n);
            return; /* the next ones when that is done */
        }
    }
}

/* --- LG2 --- */

static uint64_t last_of(const struct past *past, uint32_t author)
{
    for (uint32_t i = 0; i < past->count; i++)
        if (past->last[i].node == author)
            return past->last[i].time;
    return past->floor;
}

/* Both have what the other one has, up to this time. */
static uint64_t common(const struct past *a, const struct past *b, uint64_t time)
{
    for (uint32_t i = 0; i < a->count; i++)
        if (!past_has(b, a->last[i])) {
            uint64_t last = last_of(b, a->last[i].node);
            time = last < time ? last : time;
        }
    return time;
}

static bool knows_all(const struct lazy *l, const struct neighbour *n)
{
    for (uint32_t i = 0; i < n->count; i++)
        if (n->nodes[i] != l->group.net->self &&
            !neighbour_find((struct lazy *)(uintptr_t)l, n->nodes[i]))
            return false;
    return true;
}

struct journal_floor gossip_floor(const struct lazy *l)
{
    struct journal_floor floor = {.committed = l->durable_numbered};
    retention_scope(l, &floor);
    bool all = floor.among == AMONG_ALL, stuck = false;
    floor.time = all ? acknowledged_time(l) : retention_time(l);
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        uint64_t time = all ? n->time : n->retention.time;
        if (n->retention.excused)
            continue;
        floor.committed = n->numbered < floor.committed ? n->numbered : floor.committed;
        stuck |= !n->known || !n->whole || n->retention.parted || !knows_all(l, n) ||
                 !past_covers(&l->durable_past, &n->has);
        if (!stuck)
            floor.time = common(&l->durable_past, &n->has, time < floor.time ? time : floor.time);
    }
    floor.time = stuck && !MUTANT(lazy_trims_early) ? 0 : floor.time;
    return floor;
}

uint64_t gossip_lacks(const struct lazy *l, const struct neighbour *n)
{
    return journal_lacks(l->journal, &n->has, 0);
}

/* What the journal has discarded is safe only as long as another replica still has it. */
static bool is_only_copy(const struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        if (!l->neighbours[i].known || l->neighbours[i].whole)
            return false;
    return journal_past(l->journal)->floor > 0;
}

uint64_t gossip_unsent(const struct lazy *l)
{
    static const struct past nothing;
    uint32_t whose = l->leaves ? 0 : l->group.net->self;
    const struct omitted *omitted = journal_omitted(l->journal);
    uint64_t least = journal_lacks(l->journal, &nothing, whose) + omitted->unshared;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct past *has = &l->neighbours[i].has;
        uint64_t lacks = journal_lacks(l->journal, has, whose) +
                         (past_covers(has, &omitted->clock) ? 0 : omitted->unshared);
        least = lacks < least ? lacks : least;
    }
    if (rebuild_isolates(l))
        return rebuild_unsent(l);
    return least ? least : is_only_copy(l);
}

/* --- time --- */

static void ask_for_copy(struct lazy *l, uint64_t now)
{
    const struct neighbour *donor = neighbour_find(l, l->donor);
    if (!l->neighbour_count)
        return;
    if (!donor || now - l->donor_since > l->timing.failover) {
        /* The copy under way may be from an earlier donor, and this one may need a copy itself. */
        bool can_give = donor && donor->whole && now - donor->heard <= l->timing.failover;
        l->donor_since = now;
        if (!can_give || !repair_copies(l->repair))
            l->donor = l->neighbours[l->env->ops->random(l->env) % l->neighbour_count].node;
    }
    for (uint32_t i = 0; i < l->neighbour_count; i++) /* the others keep their updates for it */
        gossip_tell(l, l->neighbours[i].node, l->neighbours[i].node == l->donor);
    repair_copy_tick(l->repair);
}

static void call_one(struct lazy *l)
{
    uint32_t one = (uint32_t)(l->env->ops->random(l->env) % l->neighbour_count);
    if (MUTANT(gossip_calls_one))
        one = 0;
    gossip_tell(l, l->neighbours[one].node, spread_asks(&l->spread, l->round++) || l->leaves);
    if (past_covers(&l->neighbours[one].has, journal_past(l->journal)) &&
        spread_tires(&l->spread, l->env->ops->random(l->env)) && !MUTANT(gossip_never_tires))
        l->interested = false;
}

/* LG8 */
static bool is_idle(const struct lazy *l)
{
    struct journal_status status;
    journal_status(l->journal, &status);
    bool idle = !status.updates && !l->orderer && !l->leaves && l->rebuild.stage == REBUILD_NONE;
    for (uint32_t i = 0; i < l->neighbour_count && idle; i++) {
        const struct neighbour *n = &l->neighbours[i];
        idle = n->known && n->whole && n->echoes && now_ns(l) - n->heard <= l->timing.failover &&
               past_covers(journal_past(l->journal), &n->has) &&
               past_covers(&n->has, journal_past(l->journal));
    }
    return idle;
}

static void call_all_rarely(struct lazy *l, uint64_t now)
{
    if (now < l->next_idle_round)
        return;
    l->next_idle_round = now + l->timing.suspect - l->timing.heartbeat;
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        gossip_tell(l, l->neighbours[i].node, false);
}

static void trim(struct lazy *l)
{
    struct journal_status status;
    journal_status(l->journal, &status);
    retention_tick(l);
    if (!status.updates && !journal_omitted(l->journal)->parts)
        return;
    const struct journal_floor floor = gossip_floor(l);
    bool due = floor.time || omitted_names(journal_omitted(l->journal), &floor.present);
    if (due && !l->trim.busy && !l->cutting.busy && !rebuild_isolates(l) &&
        !lazy_snapshots_pending(l))
        work_trim(l, &floor);
}

/* LG6. Of two halves, that with the lowest node counts as the majority. */
static bool is_in_minority(const struct lazy *l, uint64_t now)
{
    uint32_t reached = 1, lowest = l->group.net->self;
    bool has_lowest = true;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        bool near =
            now - n->heard <= 2 * l->timing.failover && !orderer_excludes(l->orderer, n->node);
        reached += near;
        has_lowest = n->node < lowest ? near : has_lowest;
        lowest = n->node < lowest ? n->node : lowest;
    }
    return 2 * reached + has_lowest <= l->neighbour_count + 1;
}

void gossip_find_side(struct lazy *l)
{
    journal_set_minority(l->journal, l->serves && is_in_minority(l, now_ns(l)));
}

void gossip_tick(struct lazy *l)
{
    uint64_t now = now_ns(l);
    if (now < l->next_round)
        return;
    l->next_round = now + l->timing.heartbeat;
    if (!l->serves && !l->group.whole && !l->found.active) {
        ask_for_copy(l, now);
        return;
    }
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        if (l->neighbours[i].redundant)
            gossip_tell(l, l->neighbours[i].node, false);
        l->neighbours[i].redundant = false;
    }
    pull_repeat(l);
    if (l->serves && is_idle(l))
        call_all_rarely(l, now);
    else if (l->serves && l->neighbour_count)
        call_one(l);
    if (l->serves && l->group.wanted)
        trim(l);
}
