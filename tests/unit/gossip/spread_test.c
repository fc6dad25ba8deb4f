/* SPDX-License-Identifier: MIT
 *
 * spread_test.c: how one change spreads among production's gossip replicas, on a simulated network,
 * with each value of `propagate`. The test only cuts links and drops requests for updates.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/replica/gossip/gossip.h"
#include "sites.h"

#define SITES 8u
#define SEEDS 3u
#define SOON  10u  /* rounds, where all reach all: log2 n + ln n is 5 */
#define LONG  300u /* rounds, after which nothing more is expected */

static const char *const ways[] = {"propagate=push-pull", "propagate=push", "propagate=pull",
                                   "propagate=rumour(2)"};
enum { PUSH_PULL, PUSH, PULL, RUMOUR, WAYS };

static uint64_t news;   /* the file's inode */
static bool drops_asks; /* what replicas say is heard, but not that they ask for updates */
static uint32_t asks;

static void watch_asks(struct message *message)
{
    struct have have;
    if (message->kind != MESSAGE_HAVE)
        return;
    assert_int_equal(have_decode(message->body, &cell.arena, &have), OK);
    asks += have.asks;
    have.asks &= !drops_asks;
    message->body = have_encode(&have, &cell.arena);
}

/* The client talks to the first site alone. */
static void begin(unsigned way, uint64_t seed)
{
    static const uint32_t first = 1;
    sites_begin((const char *const[]){"replicas=8", ways[way], NULL}, seed);
    sites_client(&(struct remote_options){.nodes = &first, .node_count = 1});
    rounds(LONG);
    sites_serve();
    cell.watch = watch_asks;
    drops_asks = false;
    asks = 0;
}

static void make_news(void)
{
    news = sites_create(cell.clients[0], "news").ino;
}

static uint32_t sites_that_know(void)
{
    uint32_t count = 0;
    for (uint32_t node = 1; node <= SITES; node++)
        count += site_has(node, news);
    return count;
}

static void isolate_last(bool cut)
{
    sim_net_partition(cell.sim, UINT64_C(1) << SITES, cut);
}

static void news_reaches_all_in_a_few_rounds(void **state)
{
    (void)state;
    for (unsigned way = 0; way < WAYS; way++)
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            begin(way, seed);
            make_news();
            rounds(SOON);
            assert_int_equal(sites_that_know(), SITES);
            sites_end();
        }
}

/* Each site reaches only the one before it and the one behind it. */
static void news_is_passed_on_by_others_than_its_author(void **state)
{
    (void)state;
    for (unsigned way = 0; way < WAYS; way++) {
        begin(way, 1);
        for (uint32_t a = 1; a <= SITES; a++)
            for (uint32_t b = 1; b <= SITES; b++)
                sim_net_cut(cell.sim, a, b, a > b + 1 || b > a + 1);
        make_news();
        rounds(LONG);
        assert_int_equal(sites_that_know(), SITES);
        sites_end();
    }
}

static void with_push_nobody_asks(void **state)
{
    (void)state;
    begin(PUSH, 1);
    make_news();
    rounds(SOON);
    assert_int_equal(sites_that_know(), SITES);
    assert_int_equal(asks, 0);
    sites_end();
}

static void with_pull_nobody_tells_unasked(void **state)
{
    (void)state;
    begin(PULL, 1);
    drops_asks = true;
    rounds(LONG);
    make_news();
    rounds(LONG);
    assert_true(sites_that_know() < SITES);
    drops_asks = false;
    rounds(SOON);
    assert_int_equal(sites_that_know(), SITES);
    sites_end();
}

/* A site that was away while a rumour went round has to ask; push tells it all the same. */
static void a_rumour_dies_down(void **state)
{
    static const unsigned tried[] = {PUSH, RUMOUR};
    (void)state;
    for (size_t i = 0; i < sizeof tried / sizeof *tried; i++) {
        begin(tried[i], 1);
        drops_asks = true;
        rounds(LONG);
        isolate_last(true);
        make_news();
        rounds(LONG);
        assert_int_equal(sites_that_know(), SITES - 1);
        isolate_last(false);
        rounds(LONG);
        assert_int_equal(sites_that_know(), tried[i] == PUSH ? SITES : SITES - 1);
        drops_asks = false;
        rounds(SOON);
        assert_int_equal(sites_that_know(), SITES);
        sites_end();
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(news_reaches_all_in_a_few_rounds),
        cmocka_unit_test(news_is_passed_on_by_others_than_its_author),
        cmocka_unit_test(with_push_nobody_asks),
        cmocka_unit_test(with_pull_nobody_tells_unasked),
        cmocka_unit_test(a_rumour_dies_down),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
