/* SPDX-License-Identifier: MIT
 *
 * causal_test.c: a client awaits another's causality token, and its other requests do not.
 */
#include <string.h>

#include "core/client/routing/causal_token.h"
#include "managers.h"

#define WAITERS 64u

static struct managers *client_at_node_1(void)
{
    struct managers *all = managers_new(1, 3);
    arena_init(&all->arena);
    all->any = all->lazy = all->gaps = true;
    for (uint32_t i = 1; i <= 3; i++)
        all->nodes[i].serves = true;
    managers_agent(all, (struct remote_options){
                            .stateless = true, .lazy = true, .near = 1, .forgets_ns = 10 * SECOND});
    assert_int_equal(begin(all, SECOND), OK);
    sim_advance(all->sim, SECOND);
    return all;
}

static struct causal_token token_of(struct managers *all)
{
    const struct fs_op op = {.code = FS_GETXATTR, .name = bytes_from(CAUSAL_TOKEN_ATTRIBUTE)};
    struct causal_token token;
    struct ask one = {0};
    ask_op(all, &one, &op);
    ask_wait(all, &one);
    assert_true(causal_token_parse(one.request.result.value, &all->arena, &token));
    ask_end(&one);
    return token;
}

/* The token of a client that has seen so many changes. */
static void begin_wait(struct managers *all, struct ask *one, uint64_t changes, uint64_t floor)
{
    struct stamp last = {changes, 1};
    const struct causal_token token = {token_of(all).volume, {floor, 1, &last}};
    const struct fs_op op = {.code = FS_SETXATTR,
                             .name = bytes_from(CAUSAL_TOKEN_ATTRIBUTE),
                             .value = bytes_from(causal_token_print(&token, &all->arena))};
    ask_op(all, one, &op);
}

static enum err end_wait(struct managers *all, struct ask *one)
{
    ask_wait(all, one);
    enum err err = one->request.err;
    ask_end(one);
    return err;
}

/* Returns the replica that has answered, without delay. */
static uint32_t read_at_once(struct managers *all)
{
    struct ask one = {0};
    uint64_t began = sim_now(all->sim);
    uint32_t before = all->nodes[2].heard[MESSAGE_REQUEST];
    ask(all, &one, FS_GETATTR, 1);
    assert_int_equal(end_wait(all, &one), OK);
    assert_true(sim_now(all->sim) - began < 2 * MS);
    return all->nodes[2].heard[MESSAGE_REQUEST] > before ? 2 : 1;
}

static void the_local_replica_catches_up(void **state)
{
    (void)state;
    struct managers *all = client_at_node_1();
    struct ask one = {0};
    all->nodes[2].knows = 5;
    begin_wait(all, &one, 5, 0);
    sim_advance(all->sim, 100 * MS);
    assert_int_equal(one.done, 0);
    all->nodes[1].knows = 5;
    assert_int_equal(end_wait(all, &one), OK);
    assert_int_equal(token_of(all).past.last[0].time, 5);
    assert_int_equal(read_at_once(all), 1);
    managers_free(all);
}

static void another_replica_has_it(void **state)
{
    (void)state;
    struct managers *all = client_at_node_1();
    struct ask one = {0};
    all->nodes[2].knows = 5;
    begin_wait(all, &one, 5, 0);
    assert_int_equal(end_wait(all, &one), OK);
    assert_int_equal(read_at_once(all), 2);
    managers_free(all);
}

/* The client gives up its own session guarantees after forgets_ns, but not a token. */
static void the_only_replica_with_it_fails(void **state)
{
    (void)state;
    struct managers *all = client_at_node_1();
    struct ask one = {0};
    all->nodes[2].knows = 7;
    begin_wait(all, &one, 5, 0);
    assert_int_equal(end_wait(all, &one), OK);
    all->nodes[2].mute = true;
    ask(all, &one, FS_GETATTR, 1);
    sim_advance(all->sim, 60 * SECOND);
    assert_int_equal(one.done, 0);
    all->nodes[1].knows = 5;
    assert_int_equal(end_wait(all, &one), OK);
    managers_free(all);
}

static void no_replica_has_it(void **state)
{
    (void)state;
    static struct ask many[WAITERS + 1];
    struct managers *all = client_at_node_1();
    uint64_t began = sim_now(all->sim);
    for (uint32_t i = 0; i <= WAITERS; i++)
        begin_wait(all, &many[i], UINT64_MAX, UINT64_MAX);
    assert_int_equal(end_wait(all, &many[WAITERS]), ERR_BUSY);
    read_at_once(all);
    for (uint32_t i = 0; i < WAITERS; i++)
        assert_int_equal(end_wait(all, &many[i]), ERR_TIMEOUT);
    assert_true(sim_now(all->sim) - began < 600 * MS);
    assert_true(token_of(all).past.floor == 0 && token_of(all).past.count == 0);
    read_at_once(all);

    begin_wait(all, &many[0], 9, 0);
    remote_give_up(all->remote);
    assert_int_equal(many[0].done, 1);
    assert_int_equal(end_wait(all, &many[0]), ERR_TIMEOUT);
    managers_free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_local_replica_catches_up),
        cmocka_unit_test(another_replica_has_it),
        cmocka_unit_test(the_only_replica_with_it_fails),
        cmocka_unit_test(no_replica_has_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
