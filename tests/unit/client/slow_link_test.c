/* SPDX-License-Identifier: MIT
 *
 * slow_link_test.c: a client on a slow link: the drain rate, and timeouts that count from the last
 * progress. The test says what the network reports.
 */
#include "core/client/session/drain.h"
#include "core/env/transfer.h"
#include "managers.h"

#define MIB (1u << 20)

/* --- the drain rate --- */

/* Writes of 1 MiB, one at a time, with a long pause behind each. */
static void drain_at(struct drain *drain, uint64_t *now, uint64_t bytes_per_s, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        drain_account(drain, 0, *now);
        *now += MIB * SECOND / bytes_per_s;
        drain_answered(drain, MIB, MIB, *now);
        *now += 10 * SECOND;
    }
}

static void dirty_limit_follows_the_rate(void **state)
{
    (void)state;
    struct drain drain = {0};
    uint64_t now = SECOND;
    assert_int_equal(drain_dirty_limit(&drain, SECOND), DIRTY_FIRST);
    drain_at(&drain, &now, 200000000, 1);
    assert_int_equal(drain_dirty_limit(&drain, SECOND), DIRTY_MOST);
    drain_at(&drain, &now, 625000, 8);
    assert_in_range(drain_dirty_limit(&drain, SECOND), 600000, 700000);
    assert_in_range(drain_takes_ns(&drain, 625000), SECOND, 3 * SECOND);
    drain_at(&drain, &now, 10000, 2);
    assert_int_equal(drain_dirty_limit(&drain, SECOND), DIRTY_LEAST);
    drain_at(&drain, &now, 200000000, 100);
    assert_int_equal(drain_dirty_limit(&drain, SECOND), DIRTY_MOST);
}

static void latency_of_small_requests_is_no_rate(void **state)
{
    (void)state;
    struct drain drain = {0};
    drain_account(&drain, 0, SECOND);
    drain_answered(&drain, 100, 100, 5 * SECOND);
    assert_int_equal(drain_dirty_limit(&drain, SECOND), DIRTY_FIRST);
}

/* --- timeouts --- */

static struct net_flow to_primary;
static struct net_ops ops;

static struct net_flow flow(struct net *net, uint32_t peer)
{
    (void)net;
    return peer == 1 ? to_primary : (struct net_flow){0};
}

/* A request that the primary never answers, and that may take 3 s. */
static struct managers *ask_in_vain(struct ask *asked)
{
    struct managers *all = managers_new(1, 3);
    ops = *all->net->ops;
    ops.flow = flow;
    all->net->ops = &ops;
    to_primary = (struct net_flow){.sent = MIB};
    managers_view(all, 1, 1);
    managers_agent(all, (struct remote_options){.patience_ns = 3 * SECOND});
    assert_int_equal(begin(all, SECOND), OK);
    all->nodes[1].swallows = true;
    ask(all, asked, FS_GETATTR, 7);
    return all;
}

static void trickle(struct managers *all, uint64_t *counter, uint64_t step, uint64_t ns)
{
    for (uint64_t passed = 0; passed < ns; passed += 100 * MS) {
        *counter += step;
        sim_advance(all->sim, 100 * MS);
    }
}

static void waits_while_it_moves(uint64_t *counter)
{
    struct ask asked = {0};
    struct managers *all = ask_in_vain(&asked);
    trickle(all, counter, 4096, 10 * SECOND);
    assert_int_equal(asked.done, 0);
    assert_int_equal(managers_heard(all, MESSAGE_REQUEST), 1);
    assert_in_range(remote_silent(all->remote), 0, SECOND);
    sim_advance(all->sim, SECOND); /* the progress ends */
    assert_int_equal(managers_heard(all, MESSAGE_REQUEST), 2);
    sim_advance(all->sim, 3 * SECOND);
    assert_int_equal(asked.request.err, ERR_TIMEOUT);
    ask_end(&asked);
    managers_free(all);
}

static void request_in_transit_is_not_late(void **state)
{
    (void)state;
    waits_while_it_moves(&to_primary.arrived);
}

static void answer_in_transit_is_not_late(void **state)
{
    (void)state;
    waits_while_it_moves(&to_primary.received);
}

/* X1 of core/env/transfer.h */
static void endless_traffic_hides_no_loss(void **state)
{
    (void)state;
    struct ask asked = {0};
    struct managers *all = ask_in_vain(&asked);
    trickle(all, &to_primary.received, TRANSFER_AHEAD / 4, 1500 * MS);
    assert_int_equal(managers_heard(all, MESSAGE_REQUEST), 2);
    remote_give_up(all->remote);
    ask_end(&asked);
    managers_free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dirty_limit_follows_the_rate),
        cmocka_unit_test(latency_of_small_requests_is_no_rate),
        cmocka_unit_test(request_in_transit_is_not_late),
        cmocka_unit_test(answer_in_transit_is_not_late),
        cmocka_unit_test(endless_traffic_hides_no_loss),
    };
    return cmocka_run_group_tests_name("client on a slow link", tests, NULL, NULL);
}
