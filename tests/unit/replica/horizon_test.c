/* SPDX-License-Identifier: MIT
 *
 * horizon_test.c: clients/lease_horizon.h, on all inputs of a small world, and in all short
 * histories of three replicas.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/contract/contract.h"
#include "core/membership/view.h"
#include "core/replica/clients/lease_horizon.h"
#include "manager.h"

#define LONGEST  UINT64_C(8)
#define REPLICAS 3u
#define STEPS    7u

static const struct lease_bounds bounds = {.longest = LONGEST, .of_other_history = 2 * LONGEST};

static uint64_t at_most(uint64_t value, uint64_t most)
{
    return value < most ? value : most;
}

static void check_input(struct lease_horizon before, struct lease_news news, uint64_t now)
{
    const struct lease_horizon after = horizon_after(before, news, bounds, now);
    const uint64_t reported = now + at_most(news.left_ns, LONGEST);
    const bool is_outsider = news.kind == LEASES_OF_OTHER_HISTORY;
    assert_int_equal(after.granted, before.granted);
    assert_int_equal(after.unseen, is_outsider ? now + 2 * LONGEST : before.unseen);
    assert_true(after.inherited <= now + LONGEST); /* HZ3 */
    assert_true(horizon_end(&after) >= after.granted && horizon_end(&after) >= after.inherited);
    if (news.kind == LEASES_POSSIBLE || is_outsider)
        assert_int_equal(after.inherited, now + LONGEST); /* HZ1 */
    else if (news.kind == LEASES_OF_VOTER)
        assert_int_equal(after.inherited,
                         before.inherited > reported ? before.inherited : reported);
    else if (news.kind == LEASES_OF_PREDECESSOR)
        assert_in_range(after.inherited, at_most(before.inherited, reported),
                        at_most(before.inherited, reported + LONGEST / 4));
    else
        assert_int_equal(after.inherited, 0);
}

static void every_input_keeps_the_invariants(void **state)
{
    const uint64_t now = 2 * LONGEST;
    (void)state;
    for (int kind = 0; kind < LEASE_NEWS_KINDS; kind++)
        for (uint64_t left = 0; left <= 2 * LONGEST + 1; left++)
            for (uint64_t granted = 0; granted <= now + LONGEST; granted++)
                for (uint64_t inherited = 0; inherited <= now + LONGEST; inherited++)
                    check_input((struct lease_horizon){granted, inherited, granted / 2},
                                (struct lease_news){(enum lease_news_kind)kind,
                                                    left > 2 * LONGEST ? UINT64_MAX : left},
                                now);
}

/* --- histories: the leases that clients really hold, beside each replica's horizon --- */

enum event { WAIT, GRANT, RESTART, FAILOVER_TO_NEXT, HAND_OVER_TO_NEXT, EVENTS };

struct history {
    uint64_t now;
    uint64_t leased, leased_before; /* by any term; by those before this one */
    uint32_t primary;
    struct lease_horizon of[REPLICAS];
};

static void learn(struct history *h, uint32_t replica, enum lease_news_kind kind, uint64_t left)
{
    h->of[replica] = horizon_after(h->of[replica], (struct lease_news){kind, left}, bounds, h->now);
}

static void apply(struct history *h, enum event event)
{
    const uint32_t old = h->primary, next = (old + 1) % REPLICAS;
    const uint64_t end = horizon_end(&h->of[old]);
    if (event == WAIT) {
        h->now += LONGEST / 2 - 1;
        return;
    }
    if (event == GRANT) { /* the others have answered a heartbeat */
        h->leased = h->of[old].granted = h->now + LONGEST;
        learn(h, next, LEASES_POSSIBLE, 0);
        learn(h, (next + 1) % REPLICAS, LEASES_POSSIBLE, 0);
        return;
    }
    if (event == HAND_OVER_TO_NEXT)
        learn(h, next, LEASES_OF_PREDECESSOR, end > h->now ? end - h->now : 0);
    else
        h->of[old] = (struct lease_horizon){0};
    learn(h, old, LEASES_POSSIBLE, 0);
    h->primary = event == RESTART ? old : next;
    h->leased_before = h->leased;
}

/* HZ2 */
static void no_chain_of_terms_shortens_a_lease(void **state)
{
    uint32_t histories = 1, shortened = 0;
    (void)state;
    for (uint32_t step = 0; step < STEPS; step++)
        histories *= EVENTS;
    for (uint32_t number = 0; number < histories; number++) {
        struct history h = {.now = 1};
        for (uint32_t step = 0, rest = number; step < STEPS; step++, rest /= EVENTS) {
            const uint64_t was = h.of[(h.primary + 1) % REPLICAS].inherited;
            apply(&h, (enum event)(rest % EVENTS));
            assert_true(h.leased_before <= h.now || h.of[h.primary].inherited >= h.leased_before);
            shortened += rest % EVENTS == HAND_OVER_TO_NEXT && h.of[h.primary].inherited < was;
        }
    }
    assert_true(shortened > 0);
}

static void bounds_cover_the_leases_of_each_contract(void **state)
{
    struct contract contract = contract_of(PRESET_STRONG);
    const struct timing timing = timing_of(contract.failover_ns);
    (void)state;
    assert_true(lease_bounds_of(&contract).longest > timing.lease);
    contract.lease_ns = 10 * contract.failover_ns;
    assert_true(lease_bounds_of(&contract).longest > contract.lease_ns);
    assert_true(lease_bounds_of(&contract).of_other_history > contract.lease_ns + timing.lease);
    contract.lease_ns = 0;
    contract.access = ACCESS_REMOTE;
    assert_true(lease_bounds_of(&contract).longest > timing.lease); /* HZ4 */
    contract = contract_of(PRESET_CONFIG);
    assert_int_equal(lease_bounds_of(&contract).longest, 0);
}

int horizon_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_input_keeps_the_invariants),
        cmocka_unit_test(no_chain_of_terms_shortens_a_lease),
        cmocka_unit_test(bounds_cover_the_leases_of_each_contract),
    };
    return cmocka_run_group_tests_name("the lease horizon", tests, NULL, NULL);
}
