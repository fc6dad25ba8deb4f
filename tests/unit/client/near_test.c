/* SPDX-License-Identifier: MIT
 *
 * near_test.c: replicas that each answer alone: one is asked, and another when that is silent; and
 * whoever answers has all that was seen before.
 */
#include <string.h>

#include "managers.h"

#define MOST (2 * SECOND) /* timing.failover: no program waits longer for another replica */

static struct managers *near_of(uint64_t seed, uint32_t near, uint64_t forgets_ns,
                                void (*forgot)(void *ctx))
{
    struct managers *all = managers_new(seed, 3);
    all->any = all->lazy = true;
    for (uint32_t i = 1; i <= 3; i++)
        all->nodes[i].serves = true;
    managers_agent(all, (struct remote_options){.stateless = true,
                                                .lazy = true,
                                                .near = near,
                                                .forgets_ns = forgets_ns,
                                                .forgot = forgot,
                                                .ctx = all});
    assert_int_equal(begin(all, SECOND), OK);
    sim_advance(all->sim, SECOND); /* it finds that nearby */
    return all;
}

static uint32_t asked(const struct managers *all, uint32_t node)
{
    return all->nodes[node].heard[MESSAGE_REQUEST];
}

/* Carried out once; how long it took. */
static uint64_t change(struct managers *all, uint64_t ino)
{
    struct ask one = {0};
    uint64_t began = sim_now(all->sim);
    ask(all, &one, FS_SETATTR, ino);
    ask_wait(all, &one);
    assert_int_equal(one.request.err, OK);
    assert_int_equal(all->effects[ino], 1);
    ask_end(&one);
    return sim_now(all->sim) - began;
}

static void one_is_asked(void **state)
{
    (void)state;
    for (uint32_t near = 1; near <= 3; near++) {
        struct managers *all = near_of(near, near, 0, NULL);
        uint32_t before = asked(all, near);
        for (uint32_t i = 1; i <= 3; i++) /* from the beginning on */
            assert_int_equal(all->nodes[i].heard[MESSAGE_OPEN], i == near);
        for (uint64_t i = 1; i <= 100; i++)
            assert_true(change(all, i) < 2 * MS);
        assert_int_equal(asked(all, near) - before, 100);
        managers_free(all);
    }
}

static void one_that_is_away_keeps_nobody_from_beginning(void **state)
{
    (void)state;
    struct managers *all = managers_new(5, 3);
    all->any = all->lazy = all->nodes[1].serves = all->nodes[3].serves = true;
    all->nodes[2].mute = true;
    managers_agent(all, (struct remote_options){.stateless = true, .lazy = true, .near = 2});
    sim_advance(all->sim, MS); /* at 0 nothing has been asked yet */
    assert_int_equal(begin(all, MOST / 4), OK);
    assert_true(change(all, 1) < 2 * MS);
    managers_free(all);
}

static void another_takes_the_place_of_a_silent_one(void **state)
{
    (void)state;
    struct managers *all = near_of(10, 2, 0, NULL);
    change(all, 1);
    all->nodes[2].swallows = true; /* it is carried out, and nobody hears of it */
    struct ask one = {0};
    ask(all, &one, FS_SETATTR, 2);
    sim_advance(all->sim, 5 * MS);
    assert_int_equal(all->effects[2], 1);
    all->nodes[2].mute = true;
    ask_wait(all, &one);
    assert_int_equal(all->effects[2], 1);
    ask_end(&one);
    assert_true(change(all, 3) < 2 * MS);

    all->nodes[2].mute = all->nodes[2].swallows = false; /* it is asked again when it is back */
    for (uint64_t i = 10; i < 20; i++) {
        sim_advance(all->sim, SECOND);
        change(all, i);
    }
    uint32_t before = asked(all, 2);
    change(all, 20);
    assert_int_equal(asked(all, 2), before + 1);
    managers_free(all);
}

/* How long it took. */
static uint64_t change_without_space(struct managers *all)
{
    struct ask one = {0};
    const uint64_t began = sim_now(all->sim);
    ask(all, &one, FS_SETATTR, 99);
    ask_wait(all, &one);
    assert_int_equal(one.request.err, ERR_NOSPC);
    ask_end(&one);
    return sim_now(all->sim) - began;
}

/* NR6, in two detours. */
static void a_detour_avoids_a_full_replica(void **state)
{
    (void)state;
    struct managers *all = near_of(70, 1, 0, NULL);
    for (uint64_t ino = 10; ino <= 20; ino += 10) {
        all->nodes[1].mute = all->nodes[2].mute = true;
        change(all, ino);
        all->nodes[2].mute = false;
        all->nodes[3].full = true;
        assert_true(change(all, ino + 1) < MOST);

        all->nodes[1].full = all->nodes[2].full = true;
        assert_in_range(change_without_space(all), MOST, 6 * MOST);
        assert_true(change_without_space(all) < 2 * MS);
        all->nodes[1].mute = false;
        sim_advance(all->sim, 5 * MOST);
        assert_true(change_without_space(all) < 2 * MS);
        assert_true(change_without_space(all) < 2 * MS);
        all->nodes[1].full = all->nodes[2].full = all->nodes[3].full = false;
    }
    managers_free(all);
}

/* NR7 */
static void a_full_replica_does_not_deny_what_another_did(void **state)
{
    (void)state;
    struct managers *all = near_of(80, 1, 0, NULL);
    struct ask one = {0};
    all->nodes[1].mute = all->nodes[3].mute = true;
    all->nodes[2].swallows = true;
    ask(all, &one, FS_SETATTR, 1);
    while (!all->effects[1])
        assert_true(sim_step(all->sim));
    all->nodes[2].mute = all->nodes[1].full = true;
    all->nodes[1].mute = false;
    ask_wait(all, &one);
    assert_int_equal(one.request.err, ERR_UNSURE);
    ask_end(&one);
    change_without_space(all); /* only the full replica gets this one */
    managers_free(all);
}

/* It answers, and hears of what the others did only by and by. */
static void one_that_catches_up_is_seldom_tried(void **state)
{
    (void)state;
    struct managers *all = near_of(60, 1, 0, NULL);
    uint64_t waited = 0;
    all->nodes[1].mute = all->nodes[1].apart = true;
    change(all, 1);
    all->nodes[1].mute = false;
    for (uint64_t i = 2; i < 1000; i++) {
        waited += change(all, i);
        sim_advance(all->sim, 20 * MS);
    }
    assert_true(waited < 5 * SECOND); /* of some 20 */
    managers_free(all);
}

static void no_wait_is_longer_than_a_failover(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct managers *all = near_of(100 + seed, 1, 0, NULL);
        for (uint64_t i = 1; i <= 6; i++) {
            all->nodes[1 + i % 2].mute = true;
            assert_true(change(all, i) < MOST);
            all->nodes[1 + i % 2].mute = false;
            sim_advance(all->sim, seed * 100 * MS);
        }
        managers_free(all);
    }
}

/* What was done at a replica that is cut off is there at the next, or nothing is answered. */
static void nothing_seen_is_missing(void **state)
{
    (void)state;
    struct managers *all = near_of(20, 3, 0, NULL);
    struct ask one = {0};
    all->nodes[3].apart = true;
    change(all, 1);
    all->nodes[3].mute = true;
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 30 * SECOND);
    assert_int_equal(one.done, 0);
    all->nodes[1].knows = all->clock; /* it was told by way of a third */
    sim_advance(all->sim, MOST);
    assert_int_equal(one.done, 1);
    ask_end(&one);
    managers_free(all);
}

static void count_forgotten(void *ctx)
{
    ((struct managers *)ctx)->lost++;
}

static void what_nobody_has_is_forgotten_in_time(void **state)
{
    (void)state;
    struct managers *all = near_of(30, 3, 10 * SECOND, count_forgotten);
    struct ask one = {0};
    all->nodes[3].apart = true;
    change(all, 1);
    all->nodes[3].mute = true;
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 9 * SECOND);
    assert_int_equal(one.done + all->lost, 0);
    sim_advance(all->sim, 4 * SECOND);
    assert_int_equal(one.done, 1);
    assert_int_equal(one.request.err, ERR_FORKED);
    assert_int_equal(all->lost, 1);
    ask_end(&one);
    all->kept_count = 0; /* the new session gets the old one's number from these managers */
    change(all, 2);
    managers_free(all);
}

static void nothing_is_forgotten_during_a_merge(void **state)
{
    (void)state;
    struct managers *all = near_of(60, 3, 10 * SECOND, count_forgotten);
    struct ask one = {0};
    all->nodes[3].apart = true;
    change(all, 1);
    all->nodes[3].merges = true;
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 40 * SECOND);
    assert_int_equal(one.done + all->lost, 0);
    all->nodes[3].merges = false;
    sim_advance(all->sim, 9 * SECOND);
    assert_int_equal(one.done, 1);
    assert_int_equal(all->lost, 0);
    ask_end(&one);
    managers_free(all);
}

/* What was asked before is answered, too, when there is one replica left to ask. */
static void what_the_last_one_lacks_is_forgotten(void **state)
{
    (void)state;
    struct managers *all = near_of(50, 3, 10 * SECOND, count_forgotten);
    struct ask one = {0};
    all->nodes[3].apart = true;
    change(all, 1);
    all->nodes[2].mute = all->nodes[3].mute = true;
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 20 * SECOND);
    assert_int_equal(one.done, 1);
    assert_int_equal(all->lost, 1);
    ask_end(&one);
    managers_free(all);
}

/* As after a remount. */
static void what_was_seen_is_handed_on(void **state)
{
    (void)state;
    struct managers *all = near_of(40, 3, 0, NULL);
    struct ask one = {0};
    uint8_t seen[256];
    all->nodes[3].apart = true;
    change(all, 1);
    struct bytes bytes = remote_seen(all->remote);
    assert_in_range(bytes.len, 1, sizeof seen);
    memcpy(seen, bytes.data, bytes.len);
    remote_free(all->remote);
    all->kept_count = 0; /* another session */
    managers_agent(all, (struct remote_options){
                            .stateless = true, .lazy = true, .near = 1, .seen = {seen, bytes.len}});
    all->nodes[3].mute = true;
    assert_int_equal(begin(all, SECOND), OK);
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 5 * SECOND);
    assert_int_equal(one.done, 0);
    all->nodes[3].mute = false;
    sim_advance(all->sim, MOST);
    assert_int_equal(one.done, 1);
    ask_end(&one);
    managers_free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_is_asked),
        cmocka_unit_test(one_that_is_away_keeps_nobody_from_beginning),
        cmocka_unit_test(another_takes_the_place_of_a_silent_one),
        cmocka_unit_test(a_detour_avoids_a_full_replica),
        cmocka_unit_test(a_full_replica_does_not_deny_what_another_did),
        cmocka_unit_test(one_that_catches_up_is_seldom_tried),
        cmocka_unit_test(no_wait_is_longer_than_a_failover),
        cmocka_unit_test(nothing_seen_is_missing),
        cmocka_unit_test(what_nobody_has_is_forgotten_in_time),
        cmocka_unit_test(nothing_is_forgotten_during_a_merge),
        cmocka_unit_test(what_the_last_one_lacks_is_forgotten),
        cmocka_unit_test(what_was_seen_is_handed_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
