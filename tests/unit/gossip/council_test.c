/* SPDX-License-Identifier: MIT
 *
 * council_test.c: councils of two to five replicas, whose messages are late, lost and doubled, and
 * who start anew with what their disks have, or with a copy of another's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "core/replica/gossip/bayou/council.h"
#include "world.h"

#define SEATS   5u
#define LETTERS 64u
#define PLACES  4000u
#define LIVES   60u
#define MS      UINT64_C(1000000)

/* What a replica knows of what each life of each replica has made: the time of the last. */
struct known {
    uint64_t last[SEATS][LIVES];
};

/* An update, as far as a council cares. */
struct decision {
    uint64_t time, place;
    bool immediate;
    struct known causes;
};

struct sitting {
    struct council council; /* first */
    struct court *court;
    uint32_t life;
    uint64_t time, least, most; /* of what it makes, and takes: see journal.h */
    uint64_t decided;
    struct known knows;
    /* what the disk has */
    struct {
        struct bytes seat;
        struct known knows;
        uint64_t time, decided;
    } disk;
    uint8_t disk_room[COUNCIL_VALUE_MAX];
    struct bytes unkept;
};

struct court {
    struct chance chance;
    struct sitting all[SEATS];
    uint32_t count, letters;
    uint64_t now;
    struct letter {
        uint32_t from, to;
        struct bytes bytes;
    } letter[LETTERS];
    struct decision decided[PLACES];
    uint32_t decided_count;
};

static uint32_t pick(struct court *w, uint32_t n)
{
    return chance_below(&w->chance, n);
}

static struct sitting *of(struct council *c)
{
    return (struct sitting *)(void *)c;
}

static struct bytes take_copy(struct bytes from)
{
    uint8_t *copy = malloc(from.len + 1);
    assert_non_null(copy);
    memcpy(copy, from.data, from.len);
    return (struct bytes){copy, from.len};
}

static void drop(struct bytes *bytes)
{
    free((void *)(uintptr_t)bytes->data);
    *bytes = (struct bytes){NULL, 0};
}

/* --- what a council asks of its replica --- */

static void say(struct council *c, uint32_t to, const struct council_message *m)
{
    struct court *w = of(c)->court;
    struct arena arena;
    if (w->letters == LETTERS)
        return;
    arena_init(&arena);
    w->letter[w->letters++] = (struct letter){c->self, to, take_copy(council_encode(m, &arena))};
    arena_free(&arena);
}

static enum err keep(struct council *c, const struct council_seat *seat)
{
    struct sitting *s = of(c);
    struct arena arena;
    s->least = s->least < seat->time ? seat->time : s->least;
    if (pick(s->court, 50) == 0)
        return ERR_NOSPC;
    arena_init(&arena);
    drop(&s->unkept);
    s->unkept = take_copy(council_seat_encode(seat, &arena));
    arena_free(&arena);
    return OK;
}

static bool covers_all(const struct known *a, const struct known *b)
{
    bool all = true;
    for (uint32_t i = 0; i < SEATS; i++)
        for (uint32_t k = 0; k < LIVES; k++)
            all &= a->last[i][k] >= b->last[i][k];
    return all;
}

static struct decision read_decision(struct bytes value)
{
    struct decision decision;
    assert_int_equal(value.len, sizeof decision);
    memcpy(&decision, value.data, sizeof decision);
    return decision;
}

static bool has_causes(struct council *c, struct bytes value)
{
    struct decision decision = read_decision(value);
    return covers_all(&of(c)->knows, &decision.causes);
}

static bool covers(struct council *c, const struct past *past)
{
    bool all = true;
    for (uint32_t i = 0; i < past->count; i++)
        all &= of(c)->knows.last[(past->last[i].node >> 16) - 1][past->last[i].node & 0xffff] >=
               past->last[i].time;
    return all;
}

static bool stops_before(struct council *c, uint64_t time, struct stamp *made)
{
    const struct sitting *s = of(c);
    *made = (struct stamp){s->knows.last[c->self - 1][s->life], c->self << 16 | s->life};
    return s->time < time;
}

static struct past made(struct council *c, struct arena *arena)
{
    const struct sitting *s = of(c);
    struct past past = {.last = ARENA_ARRAY(arena, struct stamp, SEATS * LIVES)};
    for (uint32_t i = 0; i < SEATS * LIVES; i++) {
        uint32_t node = i / LIVES + 1, life = i % LIVES;
        struct stamp last = {s->knows.last[node - 1][life], node << 16 | life};
        if (last.time > c->seat.time && last.node == c->seat.made.node)
            last = c->seat.made;
        if (last.time && last.time <= c->seat.time)
            past.last[past.count++] = last;
    }
    return past;
}

static uint64_t chance_number(struct council *c)
{
    return chance_next(&of(c)->court->chance);
}

static const struct council_ops ops = {
    .say = say,
    .keep = keep,
    .has_causes = has_causes,
    .covers = covers,
    .stops_before = stops_before,
    .made = made,
    .random = chance_number,
};

/* --- what replicas do --- */

static void sync_disk(struct sitting *s)
{
    if (s->unkept.len) {
        memcpy(s->disk_room, s->unkept.data, s->unkept.len);
        s->disk.seat = (struct bytes){s->disk_room, s->unkept.len};
        drop(&s->unkept);
    }
    s->disk.knows = s->knows;
    s->disk.time = s->time;
    s->disk.decided = s->decided;
    council_kept(&s->council, s->court->now);
}

static void start(struct sitting *s)
{
    struct council_seat seat = {.node = 0};
    drop(&s->unkept);
    if (s->disk.seat.len)
        assert_int_equal(council_seat_decode(s->disk.seat, &seat), OK);
    s->knows = s->disk.knows;
    s->time = s->disk.time;
    s->decided = s->disk.decided;
    s->most = 0;
    s->life++;
    council_begin(&s->council, &seat, s->time);
    s->council.decided = s->decided;
    s->least = s->council.seat.time;
}

/* What it had told nobody is lost, and nobody asks for it. */
static bool others_know(const struct court *w, const struct sitting *s)
{
    struct known all = {0};
    for (uint32_t k = 0; k < w->count; k++)
        for (uint32_t i = 0; i < SEATS * LIVES && &w->all[k] != s; i++) {
            uint64_t last = w->all[k].disk.knows.last[i / LIVES][i % LIVES];
            if (all.last[i / LIVES][i % LIVES] < last)
                all.last[i / LIVES][i % LIVES] = last;
        }
    return covers_all(&all, &s->knows);
}

/* What was on its way to the old disk, or from it, has long arrived. */
static void drop_letters(struct court *w, uint32_t node)
{
    for (uint32_t i = w->letters; i-- > 0;)
        if (w->letter[i].from == node || w->letter[i].to == node) {
            drop(&w->letter[i].bytes);
            w->letter[i] = w->letter[--w->letters];
        }
}

/* Its disk is lost, and it copies another replica, which may not have heard of the last decisions:
 * with that one's seat. */
static void lose_disk(struct court *w, struct sitting *s)
{
    struct sitting *donor = &w->all[pick(w, w->count)];
    /* One at a time; and not while an immediate change is asked for: a donor that has not promised
     * its time yet cannot hand that on. */
    for (uint32_t i = 0; i < w->count; i++)
        if (!council_is_seated(&w->all[i].council) ||
            (w->all[i].council.turn != TURN_NONE && w->all[i].council.time))
            return;
    if (donor == s || !others_know(w, s))
        return;
    drop_letters(w, s->council.self);
    memcpy(s->disk_room, donor->disk_room, sizeof s->disk_room);
    s->disk = donor->disk;
    s->disk.seat.data = s->disk_room;
    start(s);
}

static void make_something(struct sitting *s)
{
    uint64_t time = (s->time < s->least ? s->least : s->time) + 1 + pick(s->court, 3);
    s->knows.last[s->council.self - 1][s->life] = s->time = time;
    for (uint32_t i = 0; i < s->court->decided_count; i++)
        assert_true(!s->court->decided[i].immediate || time > s->court->decided[i].time);
}

/* One takes what another knows; with a limit only what is earlier. */
static void gossip(struct court *w, struct sitting *from, struct sitting *to)
{
    for (uint32_t i = 0; i < SEATS; i++)
        for (uint32_t k = 0; k < LIVES; k++) {
            uint64_t last = from->disk.knows.last[i][k];
            if (last <= to->knows.last[i][k] || (to->most && last >= to->most))
                continue;
            to->knows.last[i][k] = last;
            to->time = to->time < last ? last : to->time;
        }
    for (uint32_t i = 0; i < w->decided_count; i++)
        if (w->decided[i].place == to->decided && from->disk.decided >= w->decided[i].time &&
            covers_all(&to->knows, &w->decided[i].causes)) {
            to->decided = w->decided[i].time;
            to->time = to->time < to->decided ? to->decided : to->time;
        }
    council_learned(&to->council, to->decided);
}

/* LD3: there is one for each place. */
static void note_decided(struct sitting *s)
{
    struct court *w = s->court;
    struct decision decision = read_decision(s->council.value);
    uint32_t i = 0;
    while (i < w->decided_count && w->decided[i].place != decision.place)
        i++;
    assert_true(i < PLACES);
    if (i == w->decided_count)
        w->decided[w->decided_count++] = decision;
    assert_memory_equal(&w->decided[i], &decision, sizeof decision);
    if (s->decided != decision.place || !covers_all(&s->knows, &decision.causes))
        return;
    s->decided = decision.time;
    s->time = s->time < s->decided ? s->decided : s->time;
    s->most = 0;
    council_learned(&s->council, s->decided);
}

static void propose(struct sitting *s)
{
    struct council *c = &s->council;
    uint64_t time = c->time ? c->time : (s->time < s->least ? s->least : s->time) + 1;
    struct decision decision;
    if (s->time >= time) {
        council_pass(c);
        return;
    }
    memset(&decision, 0, sizeof decision); /* it is compared */
    decision.time = time;
    decision.place = s->decided;
    decision.immediate = c->time > 0;
    decision.causes = s->knows;
    council_propose(c, s->court->now, (struct bytes){(const uint8_t *)&decision, sizeof decision});
}

static void want(struct sitting *s)
{
    uint64_t time = s->time < s->council.latest ? s->council.latest : s->time;
    time = pick(s->court, 3) ? 0 : time + COUNCIL_AHEAD;
    if (s->council.turn == TURN_NONE)
        s->most = time;
    council_want(&s->council, s->court->now, time);
}

static void deliver(struct court *w)
{
    if (!w->letters)
        return;
    uint32_t i = pick(w, w->letters);
    struct letter letter = w->letter[i];
    struct council_message m;
    struct arena arena;
    bool again = pick(w, 8) == 0;
    arena_init(&arena);
    if (!again)
        w->letter[i] = w->letter[--w->letters];
    assert_int_equal(council_decode(letter.bytes, &arena, &m), OK);
    if (pick(w, 8))
        council_hear(&w->all[letter.to - 1].council, w->now, letter.from, &m);
    arena_free(&arena);
    if (!again)
        drop(&letter.bytes);
}

static void something_happens(struct court *w, bool quiet)
{
    struct sitting *s = &w->all[pick(w, w->count)];
    uint32_t what = pick(w, quiet ? 90 : 100);
    w->now += pick(w, 3) * MS;
    if (what < 40)
        deliver(w);
    else if (what < 60)
        sync_disk(s);
    else if (what < (quiet ? 70 : 64))
        gossip(w, &w->all[pick(w, w->count)], s);
    else if (what < 72)
        make_something(s);
    else if (what < 80)
        want(!quiet && pick(w, 3) ? s : &w->all[w->now / (100 * MS) % w->count]);
    else if (what < 81)
        council_drop(&s->council);
    else if (what < 90)
        council_tick(&s->council, w->now);
    else if (what < 93 && s->life + 1 < LIVES)
        start(s);
    else if (what < 94 && s->life + 1 < LIVES)
        lose_disk(w, s);
    if (s->council.turn == TURN_HAS)
        propose(s);
    if (council_has_decided(&s->council))
        note_decided(s);
    if (s->council.turn == TURN_NONE)
        s->most = 0;
}

/* LD6: whatever it has not seen comes behind it, whoever knows of that. */
static void check_immediate(struct court *w)
{
    for (uint32_t i = 0; i < w->decided_count; i++)
        for (uint32_t k = 0; w->decided[i].immediate && k < w->count * w->count; k++)
            for (uint32_t life = 0; life < LIVES; life++) {
                uint32_t author = k % w->count;
                uint64_t seen = w->decided[i].causes.last[author][life];
                uint64_t last = w->all[k / w->count].knows.last[author][life];
                assert_true(seen < w->decided[i].time);
                assert_true(last <= seen || last > w->decided[i].time);
            }
}

static uint64_t immediate; /* decisions */

static uint32_t try_court(struct court *w, uint64_t seed)
{
    memset(w, 0, sizeof *w);
    chance_seed(&w->chance, seed);
    w->count = 2 + (uint32_t)(seed % 4);
    w->now = MS;
    for (uint32_t i = 0; i < w->count; i++) {
        struct sitting *s = &w->all[i];
        const uint32_t nodes[] = {1, 2, 3, 4, 5};
        s->court = w;
        s->council = (struct council){.ops = &ops, .self = i + 1, .retry_ns = 20 * MS};
        council_assign(&s->council, nodes, w->count);
        start(s);
    }
    for (uint32_t i = 0; i < 3000; i++) {
        something_happens(w, false);
        if (i % 250 == 0)
            check_immediate(w);
    }
    uint32_t before = w->decided_count;
    for (uint32_t i = 0; i < 6000 && w->decided_count == before; i++)
        something_happens(w, true);
    assert_true(w->decided_count > before); /* who reach each other decide something */
    for (uint32_t i = 0; i < w->count; i++) {
        council_end(&w->all[i].council);
        drop(&w->all[i].unkept);
    }
    while (w->letters)
        drop(&w->letter[--w->letters].bytes);
    for (uint32_t i = 0; i < w->decided_count; i++)
        immediate += w->decided[i].immediate;
    return w->decided_count;
}

void there_is_one_decision_for_each_place(void **state)
{
    static struct court w;
    uint64_t to = getenv("PACTFS_SOAK") ? 20000 : 1000, all = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= to; seed++)
        all += try_court(&w, seed);
    print_message("%llu decisions, %llu immediate\n", (unsigned long long)all,
                  (unsigned long long)immediate);
    assert_true(all > 3 * to && immediate > to / 8);
}

static bool sits_after(struct council *c, uint32_t from, uint64_t decided)
{
    struct council_message m = {.says = COUNCIL_SITS, .seated = true, .decided = decided};
    council_hear(c, MS, from, &m);
    return council_is_seated(c);
}

/* LD5: of five replicas each may count on what this one had promised; and where it lags behind, it
 * would help to decide once more what was decided. */
void who_has_lost_its_seat_listens_first(void **state)
{
    static struct court w;
    struct council *c = &w.all[0].council;
    const uint32_t nodes[] = {1, 2, 3, 4, 5};
    (void)state;
    w.all[0].court = &w;
    *c = (struct council){.ops = &ops, .self = 1, .retry_ns = MS};
    council_assign(c, nodes, 5);
    council_begin(c, &(struct council_seat){.node = 2}, 0);
    assert_false(sits_after(c, 2, 0));
    assert_false(sits_after(c, 3, 9));
    assert_false(sits_after(c, 4, 9));
    council_learned(c, 9);
    assert_false(sits_after(c, 2, 0));
    assert_true(sits_after(c, 5, 0));
    council_begin(c, &(struct council_seat){.node = 2}, 0);
    c->decided = 0;
    for (uint32_t node = 2; node <= 5; node++)
        assert_false(sits_after(c, node, 9));
    council_learned(c, 9);
    assert_true(sits_after(c, 2, 9));
    council_end(c);
    drop(&w.all[0].unkept);
}

/* The acceptor that has reported the value may lose it before this one takes part again. */
void a_reported_value_is_carried(void **state)
{
    static struct court w;
    struct council *c = &w.all[0].council;
    const uint32_t nodes[] = {1, 2, 3};
    const struct council_message report = {.says = COUNCIL_SITS,
                                           .seated = true,
                                           .accepted = {1, 2},
                                           .value = {(const uint8_t *)"value", 5}};
    (void)state;
    w.all[0].court = &w;
    *c = (struct council){.ops = &ops, .self = 1, .retry_ns = MS};
    council_assign(c, nodes, 3);
    council_begin(c, &(struct council_seat){.node = 2}, 0);
    assert_false(council_carries_value(c));
    council_hear(c, MS, 2, &report);
    assert_false(council_is_seated(c));
    assert_true(council_carries_value(c));
    council_learned(c, 9);
    assert_false(council_carries_value(c));
    council_end(c);
}
