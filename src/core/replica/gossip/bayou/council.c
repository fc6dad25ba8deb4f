/* SPDX-License-Identifier: MIT
 *
 * council.c: see council.h. A seat answers everything with all that it has; who asked sees from
 * that whether it was promised something, or accepted.
 */
#include "core/replica/gossip/bayou/council.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

#define LOST_AHEAD (8 * COUNCIL_AHEAD)
#define ROUND_BITS 16u /* below the count of a ballot: by chance, so that none is had twice (LD5) */

static bool is_less(struct stamp a, struct stamp b)
{
    return stamp_compare(a, b) < 0;
}

static bool is_zero(struct stamp a)
{
    return !a.time;
}

static void replace(struct bytes *value, struct bytes by)
{
    uint8_t *copy = by.len ? allocated(malloc(by.len)) : NULL;
    if (by.len)
        memcpy(copy, by.data, by.len);
    free((void *)(uintptr_t)value->data);
    *value = (struct bytes){copy, by.len};
}

static uint32_t half(const struct council *c)
{
    return MUTANT(lazy_decided_by_few) ? 1 : c->count / 2 + 1;
}

static struct council_member *find(struct council *c, uint32_t node)
{
    for (uint32_t i = 0; i < c->count; i++)
        if (c->members[i].node == node)
            return &c->members[i];
    return NULL;
}

bool council_is_seated(const struct council *c)
{
    return c->seat.node == c->self;
}

bool council_is_open(const struct council *c)
{
    return !is_zero(c->seat.accepted) && c->seat.place == c->decided;
}

bool council_carries_value(const struct council *c)
{
    const bool collects = c->turn == TURN_ASKS || !council_is_seated(c); /* LD2, LD5 */
    const bool reported = collects && !is_zero(c->best) && c->best_place >= c->decided;
    INVARIANT(!reported || c->value.len);
    return reported || c->turn == TURN_PROPOSES;
}

uint32_t council_heard(const struct council *c)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->count; i++)
        count += c->members[i].counts;
    return count;
}

/* --- beginning and end --- */

void council_begin(struct council *c, const struct council_seat *seat, uint64_t latest)
{
    council_end(c);
    c->seat = *seat;
    c->seat.value = (struct bytes){NULL, 0};
    replace(&c->seat.value, seat->value);
    c->seen = seat->promised;
    c->latest = latest < seat->time ? seat->time : latest;
    if (!council_is_seated(c)) /* it may have promised that, too: LD6 */
        c->seat.time = c->latest + LOST_AHEAD;
    c->turn = TURN_NONE;
    c->due_ns = c->best_place = 0;
    c->best = STAMP_ZERO;
    c->unkept = c->refused = c->won = false;
    for (uint32_t i = 0; i < c->count; i++)
        c->members[i] = (struct council_member){.node = c->members[i].node};
}

void council_end(struct council *c)
{
    replace(&c->seat.value, (struct bytes){NULL, 0});
    replace(&c->value, (struct bytes){NULL, 0});
}

void council_assign(struct council *c, const uint32_t *nodes, uint32_t count)
{
    struct council_member members[GROUP_MAX] = {{0}};
    for (uint32_t i = 0; i < count && i < GROUP_MAX; i++) {
        const struct council_member *old = find(c, nodes[i]);
        members[i] = old ? *old : (struct council_member){.node = nodes[i]};
    }
    memcpy(c->members, members, sizeof members);
    c->count = count < GROUP_MAX ? count : GROUP_MAX;
    if (!find(c, c->self))
        c->turn = TURN_NONE;
}

/* --- the seat --- */

static void keep(struct council *c)
{
    if (MUTANT(lazy_seat_in_memory))
        return;
    c->unkept = true;
    c->refused = c->ops->keep(c, &c->seat) != OK;
}

static void tell_seat(struct council *c, struct council_member *to, uint64_t now_ns)
{
    struct arena arena;
    struct council_message m = {.says = COUNCIL_SITS,
                                .seated = council_is_seated(c),
                                .ballot = c->seat.promised,
                                .accepted = c->seat.accepted,
                                .place = c->seat.place,
                                .time = c->seat.time,
                                .decided = c->decided};
    arena_init(&arena);
    to->owed = false;
    if (council_is_open(c) || c->seat.place > c->decided)
        m.value = c->seat.value;
    if (c->seat.time)
        m.made = c->ops->made(c, &arena);
    if (to->node == c->self)
        council_hear(c, now_ns, c->self, &m);
    else
        c->ops->say(c, to->node, &m);
    arena_free(&arena);
}

static void answer(struct council *c, uint32_t to, uint64_t now_ns)
{
    struct council_member *member = find(c, to);
    if (!member)
        return;
    member->owed = true;
    if (!c->unkept)
        tell_seat(c, member, now_ns);
}

/* LD6. False: something later was made here. */
static bool stop_before(struct council *c, uint64_t time)
{
    struct stamp made;
    if (time <= c->seat.time)
        return true;
    if (!c->ops->stops_before(c, time, &made))
        return false;
    c->seat.time = time;
    c->seat.made = made;
    return true;
}

/* LD5. False: it is to ask again, when this replica has taken in what it has just had decided. */
static bool forgets(struct council *c, struct council_member *member)
{
    member->counts = false;
    return c->turn != TURN_DECIDED;
}

/* LD1 */
static void asked(struct council *c, uint64_t now_ns, uint32_t from,
                  const struct council_message *m)
{
    struct council_member *member = find(c, from);
    bool takes_part = council_is_seated(c) && m->place >= c->decided && !is_zero(m->ballot);
    if (!member || (is_zero(m->ballot) && !forgets(c, member)))
        return;
    if (takes_part && (is_less(c->seat.promised, m->ballot) || MUTANT(lazy_promises_twice)) &&
        (from == c->self || stop_before(c, m->time))) {
        c->seat.promised = m->ballot;
        keep(c);
    }
    answer(c, from, now_ns);
}

/* LD4 */
static void proposed(struct council *c, uint64_t now_ns, uint32_t from,
                     const struct council_message *m)
{
    bool known = stamp_compare(c->seat.accepted, m->ballot) == 0 && c->seat.place == m->place;
    bool may = council_is_seated(c) && m->place == c->decided && !known &&
               (!is_less(m->ballot, c->seat.promised) || MUTANT(lazy_accepts_old_ballot)) &&
               m->value.len <= COUNCIL_VALUE_MAX && c->ops->has_causes(c, m->value);
    if (may) {
        if (from == c->self && c->time)
            stop_before(c, c->time); /* what is made here now has not been seen by the update */
        c->seat.promised = c->seat.accepted = m->ballot;
        c->seat.place = m->place;
        replace(&c->seat.value, m->value);
        keep(c);
    }
    answer(c, from, now_ns);
}

void council_kept(struct council *c, uint64_t now_ns)
{
    if (!c->unkept || c->refused)
        return;
    c->unkept = false;
    for (uint32_t i = 0; i < c->count && !c->unkept; i++)
        if (c->members[i].owed)
            tell_seat(c, &c->members[i], now_ns);
}

/* --- a ballot --- */

static void step(struct council *c, enum council_turn turn, uint64_t now_ns)
{
    c->turn = turn;
    c->due_ns = now_ns + c->retry_ns;
    for (uint32_t i = 0; i < c->count; i++)
        c->members[i].counts = false;
}

static void give_up(struct council *c, uint64_t now_ns)
{
    step(c, TURN_NONE, now_ns);
    c->due_ns = now_ns + c->ops->random(c) % (c->retry_ns + 1);
}

/* What was proposed by nobody before is on the disk here when others hear of it: what is made here
 * meanwhile has its place behind it (LD6). */
static bool is_early(struct council *c)
{
    return c->turn == TURN_PROPOSES && is_zero(c->best) && !find(c, c->self)->counts;
}

static struct council_message question(const struct council *c)
{
    struct council_message m = {.says = COUNCIL_ASKS, .place = c->decided};
    if (c->turn == TURN_NONE)
        return m;
    m.ballot = c->ballot;
    m.place = c->place;
    if (c->turn == TURN_PROPOSES) {
        m.says = COUNCIL_PROPOSES;
        m.value = c->value;
    }
    return m;
}

/* To all others who have not answered in this step. */
static void say_all(struct council *c)
{
    struct council_message m = question(c);
    if (c->turn == TURN_ASKS)
        m.time = c->time;
    for (uint32_t i = 0; i < c->count && !is_early(c); i++)
        if (c->members[i].node != c->self && !c->members[i].counts)
            c->ops->say(c, c->members[i].node, &m);
}

static void say_self(struct council *c, uint64_t now_ns)
{
    struct council_message m = question(c);
    council_hear(c, now_ns, c->self, &m);
}

/* More than half have promised its last ballot, which was the greatest since, and what it proposed
 * is decided. Then nobody can have accepted anything for the next place: they need not be asked
 * again. */
static bool leads_on(const struct council *c, struct stamp seen)
{
    return c->won && c->place < c->decided && stamp_compare(c->ballot, seen) == 0;
}

void council_want(struct council *c, uint64_t now_ns, uint64_t time)
{
    if (c->turn != TURN_NONE || !council_is_seated(c) || now_ns < c->due_ns || c->unkept ||
        !find(c, c->self))
        return;
    struct stamp seen = is_less(c->seen, c->seat.promised) ? c->seat.promised : c->seen;
    if (leads_on(c, seen) && !time) {
        c->best = STAMP_ZERO;
        c->place = c->decided;
        c->time = 0;
        step(c, TURN_HAS, now_ns);
        return;
    }
    uint64_t chance = c->ops->random(c) & ((1u << ROUND_BITS) - 1);
    c->ballot = (struct stamp){((seen.time >> ROUND_BITS) + 1) << ROUND_BITS | chance, c->self};
    c->place = c->decided;
    c->time = time;
    c->best = STAMP_ZERO;
    c->won = false;
    replace(&c->value, (struct bytes){NULL, 0});
    step(c, TURN_ASKS, now_ns);
    say_all(c);
    say_self(c, now_ns);
}

static void propose(struct council *c, uint64_t now_ns)
{
    step(c, TURN_PROPOSES, now_ns);
    say_all(c);
    say_self(c, now_ns);
}

void council_propose(struct council *c, uint64_t now_ns, struct bytes value)
{
    INVARIANT(c->turn == TURN_HAS && value.len && value.len <= COUNCIL_VALUE_MAX);
    replace(&c->value, value);
    propose(c, now_ns);
}

void council_pass(struct council *c)
{
    if (c->turn == TURN_HAS)
        c->turn = TURN_NONE;
}

void council_drop(struct council *c)
{
    if (c->turn == TURN_ASKS)
        c->turn = TURN_NONE;
}

/* Of what was accepted, that for the last place, in the greatest ballot. */
static void note_accepted(struct council *c, const struct council_message *m)
{
    bool later =
        m->place != c->best_place ? m->place > c->best_place : is_less(c->best, m->accepted);
    if (is_zero(m->accepted) || !m->value.len || (!is_zero(c->best) && !later))
        return;
    c->best = m->accepted;
    c->best_place = m->place;
    replace(&c->value, m->value);
}

/* LD2 */
static void promised(struct council *c, uint64_t now_ns, const struct council_message *m)
{
    uint32_t needed = c->time && !MUTANT(lazy_immediate_by_few) ? c->count : half(c);
    if (m->place == c->place && !MUTANT(lazy_proposal_forgotten))
        note_accepted(c, m);
    if (council_heard(c) < needed)
        return;
    c->won = true;
    if (c->value.len)
        propose(c, now_ns);
    else
        step(c, TURN_HAS, now_ns);
}

/* LD2. Who has heard meanwhile what was decided for that place does not say what it accepted. */
static bool promises(struct council *c, uint32_t from, const struct council_message *m)
{
    if (!m->seated || m->decided > c->place || stamp_compare(m->ballot, c->ballot) != 0)
        return false;
    return !c->time || from == c->self || (m->time == c->time && c->ops->covers(c, &m->made));
}

static void heard_in_ballot(struct council *c, uint64_t now_ns, struct council_member *member,
                            const struct council_message *m)
{
    bool accepted = m->place == c->place && stamp_compare(m->accepted, c->ballot) == 0;
    if (is_less(c->ballot, m->ballot) || (c->turn == TURN_ASKS && c->time && m->time > c->time)) {
        MARK(lazy_outvoted);
        give_up(c, now_ns);
    } else if (c->turn == TURN_ASKS && !member->counts && promises(c, member->node, m)) {
        member->counts = true;
        promised(c, now_ns, m);
    } else if (c->turn == TURN_PROPOSES && !member->counts && m->seated && accepted) {
        member->counts = true;
        if (member->node == c->self && is_zero(c->best))
            say_all(c);
        if (council_heard(c) < half(c))
            return;
        step(c, TURN_DECIDED, now_ns); /* LD3 */
        c->due_ns = now_ns;
    }
}

/* --- a replica without a seat: LD5 --- */

/* Does it know as much as it had forgotten? */
static bool may_sit(const struct council *c)
{
    uint32_t heard = 0, seated = 0;
    for (uint32_t i = 0; i < c->count; i++) {
        const struct council_member *member = &c->members[i];
        heard += member->heard;
        seated += member->heard && member->seated;
        if (member->heard && member->decided > c->decided)
            return false;
    }
    return heard + 1 >= c->count || (c->count % 2 == 0 && seated >= c->count / 2);
}

static void take_seat(struct council *c, const struct council_message *m)
{
    note_accepted(c, m);
    if (c->unkept || (!may_sit(c) && !MUTANT(lazy_seat_taken_early)))
        return;
    c->seat.node = c->self;
    c->seat.promised = c->seen;
    c->seat.accepted = c->best;
    c->seat.place = c->best_place;
    replace(&c->seat.value, c->value);
    replace(&c->value, (struct bytes){NULL, 0});
    keep(c);
}

static void heard_seat(struct council *c, uint64_t now_ns, uint32_t from,
                       const struct council_message *m)
{
    struct council_member *member = find(c, from);
    if (!member)
        return;
    if (is_less(c->seen, m->ballot))
        c->seen = m->ballot;
    if (c->latest < m->time)
        c->latest = m->time;
    member->seated = m->seated;
    member->decided = m->decided;
    member->heard = true;
    if (!council_is_seated(c) && from != c->self)
        take_seat(c, m);
    else if (c->turn != TURN_NONE && c->turn != TURN_DECIDED)
        heard_in_ballot(c, now_ns, member, m);
}

void council_hear(struct council *c, uint64_t now_ns, uint32_t from,
                  const struct council_message *m)
{
    if (m->says == COUNCIL_ASKS)
        asked(c, now_ns, from, m);
    else if (m->says == COUNCIL_PROPOSES)
        proposed(c, now_ns, from, m);
    else
        heard_seat(c, now_ns, from, m);
}

void council_learned(struct council *c, uint64_t decided)
{
    if (c->decided < decided)
        c->decided = decided;
    if (c->turn == TURN_NONE || c->place >= c->decided)
        return;
    c->turn = TURN_NONE;
    c->due_ns = 0;
}

void council_repeat(struct council *c)
{
    if (c->turn == TURN_PROPOSES)
        say_all(c);
}

void council_tick(struct council *c, uint64_t now_ns)
{
    if (c->refused)
        keep(c);
    if (now_ns < c->due_ns || !find(c, c->self))
        return;
    if (!council_is_seated(c)) {
        c->due_ns = now_ns + c->retry_ns;
        if (c->count == 1 && !c->unkept)
            take_seat(c, &(struct council_message){.says = COUNCIL_SITS});
        else
            say_all(c);
    } else if (c->turn == TURN_HAS) {
        council_pass(c);
    } else if (c->turn == TURN_ASKS || c->turn == TURN_PROPOSES) {
        c->due_ns = now_ns + c->retry_ns;
        say_all(c);
        if (!c->unkept)
            say_self(c, now_ns);
    }
}
