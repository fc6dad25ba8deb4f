/* SPDX-License-Identifier: MIT
 *
 * slowness_test.c: slow processors and links of low bandwidth delay messages, and keep their order.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/wire/message.h"
#include "sim/network.h"

#define MS       UINT64_C(1000000)
#define MESSAGES 10u
#define BYTES    1000u

static struct sim *sim;
static struct env *receiver;
static struct net *sender;
static uint32_t arrived, others; /* of send_all; else */

static void deliver(void *ctx, uint32_t from, struct bytes message)
{
    (void)ctx;
    (void)from;
    if (message.len == BYTES)
        assert_int_equal(message.data[0], arrived++);
    else
        others++;
}

static int begin(void **state)
{
    (void)state;
    sim = sim_new(1, NULL);
    receiver = sim_env_add(sim, NULL);
    sender = sim_net(sim_env(sim), 1);
    struct net *net = sim_net(receiver, 2);
    net->ops->listen(net, deliver, NULL);
    arrived = others = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    sim_free(sim);
    return 0;
}

static void send_all(void)
{
    for (uint8_t i = 0; i < MESSAGES; i++) {
        uint8_t data[BYTES] = {i};
        struct env_iov piece = {data, sizeof data};
        assert_int_equal(sender->ops->send(sender, 2, &piece, 1), OK);
    }
}

static void a_slow_processor_takes_one_event_after_another(void **state)
{
    (void)state;
    sim_slow_cpu(receiver, 10 * MS);
    send_all();
    sim_advance(sim, 35 * MS);
    assert_int_equal(arrived, 4);
    sim_slow_cpu(receiver, 0);
    sim_advance(sim, 10 * MS);
    assert_int_equal(arrived, MESSAGES);
}

static void low_bandwidth_queues_messages_until_it_ends(void **state)
{
    (void)state;
    sim_net_bandwidth(sim, 2, UINT64_C(100) * BYTES);
    send_all();
    sim_advance(sim, 35 * MS);
    assert_int_equal(arrived, 3);
    sim_net_bandwidth(sim, 2, 0);
    sim_advance(sim, MS);
    assert_int_equal(arrived, MESSAGES);
}

static void heartbeats_overtake_data_whose_progress_is_seen(void **state)
{
    struct arena arena;
    (void)state;
    sim_net_bandwidth(sim, 2, UINT64_C(100) * BYTES);
    send_all();
    arena_init(&arena);
    assert_int_equal(
        wire_send(sender, 2, &(struct message){.kind = MESSAGE_HEARTBEAT}, NULL, 0, &arena), OK);
    arena_free(&arena);
    sim_advance(sim, 35 * MS);
    assert_int_equal(others, 1);
    struct net_flow flow = net_flow_of(sender, 2);
    assert_int_equal(flow.sent - flow.arrived, 6 * BYTES + BYTES / 2);
    sim_pause(receiver);
    sim_advance(sim, 35 * MS);
    assert_int_equal(net_flow_of(sender, 2).arrived, flow.arrived);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_slow_processor_takes_one_event_after_another, begin, end),
        cmocka_unit_test_setup_teardown(low_bandwidth_queues_messages_until_it_ends, begin, end),
        cmocka_unit_test_setup_teardown(heartbeats_overtake_data_whose_progress_is_seen, begin,
                                        end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
