/* SPDX-License-Identifier: MIT
 *
 * judge_test.c: verdicts on transactions of two sides: by example, and for many small random
 * histories, in which replicas are apart and meet. What stays has to fit into one order, in which
 * each transaction reads what it has read.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/replica/gossip/optimistic/judge.h"
#include "world.h"

#define ROUNDS 20000u
#define MOST   14u
#define SIDES  3u
#define THINGS 4u
#define NOBODY MOST

struct made {
    struct deed deed;
    struct stamp room[SIDES];
    uint64_t reads[THINGS], writes[THINGS];
    struct stamp undone[MOST];
    uint32_t found[THINGS]; /* whose version of each it has read */
};

struct history {
    struct made all[MOST];
    uint32_t count;
    bool known[SIDES][MOST];
    uint64_t floor[SIDES]; /* a replica has forgotten all up to this time */
};

/* --- by example: two that did not see each other --- */

struct example {
    const char *first, *second; /* what it reads, and in capitals what it writes */
    bool single;                /* the first is no transaction */
    bool first_goes, second_goes;
};

static const struct example examples[] = {
    {"xyY", "yxX", false, false, true}, /* each reads what the other writes */
    {"xX", "xX", false, false, true},   /* a counter */
    {"xX", "xyY", false, false, false}, /* the second has to come first, and can */
    {"xyY", "xX", false, false, false}, {"xX", "yY", false, false, false},
    {"X", "xX", true, false, true}, /* what it read was written anew before it */
    {"X", "xyY", true, false, false},
};

static void take(struct made *made, const char *what, uint64_t time, uint32_t author)
{
    memset(made, 0, sizeof *made);
    made->deed = (struct deed){.id = {time, author},
                               .past = {0, 0, made->room},
                               .reads = made->reads,
                               .writes = made->writes,
                               .undone = made->undone};
    for (; *what; what++)
        if (*what >= 'a')
            made->reads[made->deed.read_count++] = (uint64_t)*what;
        else
            made->writes[made->deed.write_count++] = (uint64_t)(*what - 'A' + 'a');
}

/* OJ6: two sides have added to x, and who has read it knows only what was added last. */
static void expect_gap(void)
{
    struct made all[3];
    struct deed *deeds[] = {&all[0].deed, &all[1].deed, &all[2].deed};
    take(&all[0], "X", 5, 1);
    take(&all[1], "X", 6, 2);
    take(&all[2], "xY", 7, 2);
    past_add(&all[2].deed.past, all[1].deed.id);
    all[2].deed.transaction = true;
    judge(deeds, 3);
    assert_true(all[2].deed.goes && !all[0].deed.goes);
    past_add(&all[2].deed.past, all[0].deed.id);
    judge(deeds, 3);
    assert_false(all[2].deed.goes);
}

void verdicts_by_example(void **state)
{
    (void)state;
    expect_gap();
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        struct made first, second;
        struct deed *deeds[] = {&first.deed, &second.deed};
        take(&first, examples[i].first, 5, 1);
        take(&second, examples[i].second, 7, 2);
        first.deed.transaction = !examples[i].single;
        second.deed.transaction = true;
        judge(deeds, 2);
        assert_int_equal(first.deed.goes, examples[i].first_goes);
        assert_int_equal(second.deed.goes, examples[i].second_goes);
    }
}

/* --- by chance --- */

static bool is_kept(const struct history *h, uint32_t replica, uint32_t who)
{
    return h->known[replica][who] && h->all[who].deed.id.time > h->floor[replica];
}

static uint32_t judge_known(struct history *h, uint32_t replica, struct deed **deeds)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < h->count; i++)
        if (is_kept(h, replica, i))
            deeds[count++] = &h->all[i].deed;
    judge(deeds, count);
    return count;
}

static bool writes(const struct made *made, uint64_t thing)
{
    for (uint32_t i = 0; i < made->deed.write_count; i++)
        if (made->writes[i] == thing)
            return true;
    return false;
}

static void read_thing(struct history *h, uint32_t replica, struct made *made, uint64_t thing)
{
    uint32_t found = NOBODY;
    for (uint32_t i = 0; i < h->count; i++)
        if (h->known[replica][i] && !h->all[i].deed.goes && writes(&h->all[i], thing))
            found = i;
    made->found[made->deed.read_count] = found;
    made->reads[made->deed.read_count++] = thing;
}

static void act(struct history *h, struct chance *chance)
{
    uint32_t replica = chance_below(chance, SIDES);
    struct made *made = &h->all[h->count];
    struct deed *deeds[MOST], *deed = &made->deed;
    take(made, "", h->count + 1, replica + 1);
    deed->transaction = chance_below(chance, 3) > 0;
    deed->past.floor = h->floor[replica];
    judge_known(h, replica, deeds);
    for (uint32_t i = 0; i < h->count; i++) {
        if (!is_kept(h, replica, i))
            continue;
        past_add(&deed->past, h->all[i].deed.id);
        if (h->all[i].deed.goes)
            made->undone[deed->undone_count++] = h->all[i].deed.id;
    }
    for (uint64_t thing = 1; thing <= THINGS; thing++) {
        uint32_t how = chance_below(chance, 4);
        if (how < 2 && deed->transaction)
            read_thing(h, replica, made, thing);
        if (how == 1)
            made->writes[deed->write_count++] = thing;
    }
    h->known[replica][h->count++] = true;
}

static void meet(struct history *h, struct chance *chance)
{
    uint32_t a = chance_below(chance, SIDES), b = chance_below(chance, SIDES);
    for (uint32_t i = 0; i < h->count; i++)
        h->known[a][i] = h->known[b][i] = h->known[a][i] || h->known[b][i];
}

/* LG2 of gossip/gossip.c, and OV2 of verdict.h: all have it, whoever lacked it is known here, and
 * no transaction behind it is undone. */
static bool may_forget(const struct history *h, uint32_t replica, uint64_t time)
{
    for (uint32_t i = 0; i < h->count; i++) {
        const struct deed *deed = &h->all[i].deed;
        bool had_all = true;
        for (uint32_t k = 0; k < h->count && h->all[k].deed.id.time <= time; k++)
            had_all &= past_has(&deed->past, h->all[k].deed.id);
        for (uint32_t r = 0; r < SIDES; r++)
            if (deed->id.time <= time && !h->known[r][i])
                return false;
        if (deed->id.time > time &&
            (h->known[replica][i] ? deed->transaction && (deed->goes || !had_all) : !had_all))
            return false;
    }
    return true;
}

static void forget(struct history *h, struct chance *chance)
{
    uint32_t replica = chance_below(chance, SIDES);
    struct deed *deeds[MOST];
    judge_known(h, replica, deeds);
    for (uint64_t time = h->count; time > h->floor[replica]; time--)
        if (may_forget(h, replica, time))
            h->floor[replica] = time;
}

/* OJ5 */
static void expect_agreement(struct history *h)
{
    struct deed *deeds[MOST];
    bool goes[MOST];
    for (uint32_t i = 0; i < h->count; i++)
        goes[i] = h->all[i].deed.goes;
    for (uint32_t r = 0; r < SIDES; r++) {
        memset(h->known[r], true, sizeof h->known[r]);
        judge_known(h, r, deeds);
        for (uint32_t i = 0; i < h->count; i++)
            assert_int_equal(h->all[i].deed.goes, goes[i]);
    }
}

/* Of what one has read: is the other one's version a later one? */
static bool is_later(const struct made *one, uint32_t thing, uint32_t other)
{
    return one->found[thing] == NOBODY || other > one->found[thing];
}

/* The edges of a graph of versions (Bernstein and Goodman 1983), from what was read. */
static bool precedes(const struct history *h, uint32_t a, uint32_t b)
{
    const struct made *first = &h->all[a], *second = &h->all[b];
    for (uint64_t thing = 1; thing <= THINGS && a < b; thing++)
        if (writes(first, thing) && writes(second, thing))
            return true;
    for (uint32_t i = 0; i < second->deed.read_count; i++)
        if (second->found[i] == a)
            return true;
    for (uint32_t i = 0; i < first->deed.read_count; i++)
        if (writes(second, first->reads[i]) && is_later(first, i, b))
            return true;
    return false;
}

static void expect_order(const struct history *h)
{
    bool placed[MOST] = {false};
    for (uint32_t round = 0; round < h->count; round++)
        for (uint32_t i = 0; i < h->count; i++) {
            bool first = true;
            for (uint32_t k = 0; k < h->count; k++)
                first &= k == i || placed[k] || h->all[k].deed.goes || !precedes(h, k, i);
            placed[i] |= first;
        }
    for (uint32_t i = 0; i < h->count; i++) {
        const struct made *made = &h->all[i];
        assert_true(placed[i] || made->deed.goes);
        for (uint32_t r = 0; r < made->deed.read_count && !made->deed.goes; r++)
            assert_true(made->found[r] == NOBODY || !h->all[made->found[r]].deed.goes);
    }
}

void what_stays_fits_into_one_order(void **state)
{
    struct chance chance;
    struct deed *deeds[MOST];
    uint32_t transactions = 0, undone = 0;
    (void)state;
    chance_seed(&chance, 1);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct history h = {.count = 0};
        while (h.count < MOST)
            if (chance_below(&chance, 3))
                act(&h, &chance);
            else if (chance_below(&chance, 4))
                meet(&h, &chance);
            else
                forget(&h, &chance);
        uint64_t floor = h.floor[0];
        h.floor[0] = 0;
        memset(h.known[0], true, sizeof h.known[0]);
        judge_known(&h, 0, deeds);
        expect_order(&h);
        h.floor[0] = floor;
        expect_agreement(&h);
        for (uint32_t i = 0; i < h.count; i++) {
            transactions += h.all[i].deed.transaction;
            undone += h.all[i].deed.goes;
            assert_true(h.all[i].deed.transaction || !h.all[i].deed.goes);
        }
    }
    assert_true(undone > 0 && undone < transactions / 2);
}
