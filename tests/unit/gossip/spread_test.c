/* SPDX-License-Identifier: MIT
 *
 * spread_test.c: one piece of news among a thousand replicas, in rounds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "core/replica/gossip/spread.h"
#include "world.h"

#define SITES 1000u
#define BOUND 20u /* log2 n + ln n + 3 */
#define GAMES 200u

struct site {
    bool knows, interested;
};

/* One calls another; what is learned counts from the next round on. */
static void call(const struct spread *s, struct site *now, struct site *next, struct chance *chance,
                 uint32_t round)
{
    for (uint32_t i = 0; i < SITES; i++) {
        uint32_t other = chance_below(chance, SITES);
        bool tells = now[i].knows && spread_tells(s, now[i].interested);
        bool told = tells && !now[other].knows;
        bool asked = spread_asks(s, round + i) && now[other].knows && !now[i].knows;
        if (told)
            next[other] = (struct site){true, true};
        if (asked)
            next[i] = (struct site){true, true};
        if (tells && !told && spread_tires(s, chance_next(chance)))
            next[i].interested = false;
    }
}

/* After how many rounds all know it. */
static uint32_t play(const struct spread *s, uint64_t seed)
{
    static struct site now[SITES], next[SITES];
    struct chance chance;
    uint32_t round = 0;
    memset(next, 0, sizeof next);
    next[0] = (struct site){true, true};
    chance_seed(&chance, seed);
    for (bool all = false; !all; round++) {
        memcpy(now, next, sizeof now);
        call(s, now, next, &chance, round);
        all = true;
        for (uint32_t i = 0; i < SITES; i++)
            all &= next[i].knows;
        assert_true(round < 10 * BOUND);
    }
    return round;
}

void news_spreads(void **state)
{
    const struct spread ways[] = {{PROPAGATE_BOTH, 0}, {PROPAGATE_PUSH, 0}, {PROPAGATE_PULL, 0}};
    const struct spread rumour = {PROPAGATE_RUMOUR, 3};
    (void)state;
    for (uint32_t way = 0; way < 3; way++) {
        uint32_t late = 0;
        for (uint64_t seed = 1; seed <= GAMES; seed++)
            late += play(&ways[way], seed) > BOUND;
        print_message("way %u: %u of %u games took more than %u rounds\n", way, late, GAMES, BOUND);
        assert_true(late <= GAMES / 20); /* it is a matter of chance */
    }
    for (uint64_t seed = 1; seed <= GAMES; seed++)
        play(&rumour, seed); /* it reaches all */
}

/* Of all sites, how many never hear a rumour if nobody asks. One calls at a time. */
static uint32_t left_out(const struct spread *s, struct chance *chance)
{
    static bool knows[SITES];
    static uint32_t interested[SITES];
    uint32_t count = 1, left = SITES - 1;
    memset(knows, 0, sizeof knows);
    knows[0] = true;
    interested[0] = 0;
    while (count) {
        uint32_t who = chance_below(chance, count);
        uint32_t other = (interested[who] + 1 + chance_below(chance, SITES - 1)) % SITES;
        if (!knows[other]) {
            knows[other] = true;
            interested[count++] = other;
            left--;
        } else if (spread_tires(s, chance_next(chance))) {
            interested[who] = interested[--count];
        }
    }
    return left;
}

/* The share s of these solves s = exp(-(k + 1)(1 - s)): Demers et al. 1987. */
void rumours_miss_some(void **state)
{
    static const uint32_t of_100000[] = {20319, 5952, 1983, 698}; /* k = 1, 2, ... */
    struct chance chance;
    (void)state;
    chance_seed(&chance, 1);
    for (uint32_t k = 1; k <= 4; k++) {
        const struct spread rumour = {PROPAGATE_RUMOUR, k};
        uint32_t left = 0, theory = of_100000[k - 1] * (GAMES * SITES / 100000);
        for (uint32_t game = 0; game < GAMES; game++)
            left += left_out(&rumour, &chance);
        print_message("k = %u: %u of %u are left out, by theory %u\n", k, left, GAMES * SITES,
                      theory);
        assert_in_range(left, theory - theory / 10, theory + theory / 10);
        assert_false(spread_tells(&rumour, false));
    }
}
