/* SPDX-License-Identifier: MIT
 *
 * any_test.c: replicas of which each answers for the volume: whoever is slow, silent or dead costs
 * a moment, and no more.
 */
#include <string.h>

#include "managers.h"

#define PATIENCE (30 * MS) /* the least: answers take less than a millisecond here */

static struct managers *any_of(uint64_t seed, uint32_t count, uint32_t near)
{
    struct managers *all = managers_new(seed, count);
    all->any = true;
    for (uint32_t i = 1; i <= count; i++)
        all->nodes[i].serves = true; /* and none has a view */
    managers_agent(all, (struct remote_options){.stateless = true, .any = true, .near = near});
    return all;
}

static void set_delay(struct managers *all, uint32_t node, uint64_t ns)
{
    struct sim_link link = sim_link_default();
    link.least_ns = ns;
    sim_net_link(all->sim, AGENT, node, &link);
}

/* How long eight requests take that are asked at once, changes and reads. */
static uint64_t ask_eight(struct managers *all, uint64_t ino)
{
    struct ask asks[8] = {0};
    uint64_t began = sim_now(all->sim);
    for (uint32_t i = 0; i < 8; i++)
        ask(all, &asks[i], i % 2 ? FS_GETATTR : FS_SETATTR, ino + i);
    for (uint32_t i = 0; i < 8; i++) {
        ask_wait(all, &asks[i]);
        assert_int_equal(asks[i].request.err, OK);
        assert_int_equal(all->effects[ino + i], i % 2 ? 0 : 1);
        ask_end(&asks[i]);
    }
    return sim_now(all->sim) - began;
}

static uint32_t requests_of(struct managers *all, uint32_t node)
{
    return all->nodes[node].heard[MESSAGE_REQUEST];
}

static void none_is_waited_for(void **state)
{
    (void)state;
    for (uint32_t near = 1; near <= 3; near++) {
        struct managers *all = any_of(30 + near, 5, near);
        uint64_t late = 0;
        all->nodes[1].mute = true;
        set_delay(all, 2, 500 * MS);
        assert_int_equal(begin(all, SECOND), OK);
        for (uint32_t round = 1; round <= 400; round++) {
            uint64_t took = ask_eight(all, round * 8);
            assert_true(took < 2 * PATIENCE + 5 * MS);
            late += took > 5 * MS;
            if (round == 200)
                all->nodes[3].mute = true;
            sim_advance(all->sim, 50 * MS);
        }
        assert_true(late <= 4);
        managers_free(all);
    }
}

static void who_was_slow_comes_back_into_favour(void **state)
{
    (void)state;
    struct managers *all = any_of(40, 3, 3);
    set_delay(all, 1, 5 * MS);
    set_delay(all, 2, 5 * MS);
    assert_int_equal(begin(all, SECOND), OK);
    for (uint64_t round = 1; round <= 300; round++) {
        uint32_t before = requests_of(all, 3);
        if (round == 50)
            set_delay(all, 3, 300 * MS);
        if (round == 150)
            set_delay(all, 3, MS / 10);
        ask_eight(all, round * 8);
        if (round < 50 || round > 250)
            assert_true(requests_of(all, 3) - before >= 7);
        if (round > 55 && round < 150)
            assert_true(requests_of(all, 3) - before <= 1);
        sim_advance(all->sim, 100 * MS);
    }
    managers_free(all);
}

static void who_refuses_or_is_lost_costs_nothing(void **state)
{
    (void)state;
    struct managers *all = any_of(50, 3, 1);
    struct ask one = {0};
    assert_int_equal(begin(all, SECOND), OK);
    assert_true(ask_eight(all, 100) < 2 * MS);
    all->nodes[1].refuses = true;
    assert_true(ask_eight(all, 200) < 3 * MS);
    uint32_t now = requests_of(all, 2) > requests_of(all, 3) ? 2 : 3;
    all->nodes[now].mute = true;
    ask(all, &one, FS_SETATTR, 300);
    remote_lost(all->remote, now);
    sim_advance(all->sim, 3 * MS);
    assert_int_equal(one.done, 1);
    ask_end(&one);
    managers_free(all);
}

static void when_all_refuse_it_is_tried_again_soon(void **state)
{
    (void)state;
    struct managers *all = any_of(60, 3, 0);
    struct ask one = {0};
    assert_int_equal(begin(all, SECOND), OK);
    for (uint32_t i = 1; i <= 3; i++)
        all->nodes[i].serves = false;
    ask(all, &one, FS_SETATTR, 1);
    sim_advance(all->sim, 20 * SECOND);
    assert_int_equal(one.done, 0);
    assert_true(managers_heard(all, MESSAGE_REQUEST) < 10);
    all->nodes[2].serves = true;
    sim_advance(all->sim, 70 * MS);
    assert_int_equal(one.done, 1);
    assert_int_equal(all->effects[1], 1);
    ask_end(&one);
    managers_free(all);
}

static void what_all_have_lost_is_asked_again(void **state)
{
    (void)state;
    struct managers *all = any_of(70, 5, 2);
    struct ask one = {0};
    assert_int_equal(begin(all, SECOND), OK);
    for (uint32_t i = 1; i <= 5; i++)
        all->nodes[i].mute = true;
    ask(all, &one, FS_SETATTR, 1);
    sim_advance(all->sim, 200 * MS);
    for (uint32_t i = 1; i <= 5; i++)
        all->nodes[i].mute = false;
    sim_advance(all->sim, 500 * MS);
    assert_int_equal(one.done, 1);
    ask_end(&one);
    managers_free(all);
}

/* Else much to do would become still more. */
static void slowness_of_all_is_not_multiplied(void **state)
{
    (void)state;
    struct managers *all = any_of(80, 3, 1);
    assert_int_equal(begin(all, SECOND), OK);
    for (uint32_t i = 1; i <= 3; i++)
        set_delay(all, i, 800 * MS);
    for (uint32_t round = 1; round <= 200; round++)
        ask_eight(all, round * 8);
    assert_in_range(managers_heard(all, MESSAGE_REQUEST), 1600, 2200);
    managers_free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(none_is_waited_for),
        cmocka_unit_test(who_was_slow_comes_back_into_favour),
        cmocka_unit_test(who_refuses_or_is_lost_costs_nothing),
        cmocka_unit_test(when_all_refuse_it_is_tried_again_soon),
        cmocka_unit_test(what_all_have_lost_is_asked_again),
        cmocka_unit_test(slowness_of_all_is_not_multiplied),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
