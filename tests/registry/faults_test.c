/* SPDX-License-Identifier: MIT
 *
 * faults_test.c: three members of etcd, of which some die or stand still, under load.
 */
#include "cluster.h"
#include "counting.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/etcd/private.h"

static int start_three(void **state)
{
    struct cluster *c = cluster_new();
    cluster_start(c, 3);
    *state = c;
    return 0;
}

static int stop(void **state)
{
    cluster_free(*state);
    return 0;
}

static int open_clients(void **state)
{
    struct cluster *c = *state;
    c->w.a = client_open(c, 0, 3);
    c->w.b = client_open(c, 1, 3);
    wait_until_there(c, c->w.a);
    wait_until_there(c, c->w.b);
    delete_all(&c->w, c->w.a);
    return 0;
}

static int close_clients(void **state)
{
    struct cluster *c = *state;
    client_close(c, c->w.a);
    client_close(c, c->w.b);
    return 0;
}

static void three_members_answer(void **state)
{
    struct cluster *c = *state;
    struct counting *n = count_begin(&c->w, c->w.a, "n");
    count_some(n, 20);
    count_mark(n);
    count_some(n, 300);
    count_report(n, "three members");
    assert_true(n->conflicts <= n->timeouts); /* one that was given up may still be made */
    count_end(n);
}

/* Two clients go on while a member dies; afterwards it comes back. */
static void strike(struct cluster *c, unsigned victim, int signal, const char *what)
{
    struct counting *a = count_begin(&c->w, c->w.a, "a");
    struct counting *b = count_begin(&c->w, c->w.b, "b");
    count_some(a, 20);
    count_some(b, 20);
    count_mark(a);
    count_mark(b);
    member_signal(c, victim, signal);
    count_some(a, 100);
    count_some(b, 100);
    count_report(a, what);
    count_report(b, what);
    assert_true(a->conflicts <= a->timeouts && b->conflicts <= b->timeouts);
    if (signal == SIGSTOP)
        member_signal(c, victim, SIGCONT);
    count_some(a, 20);
    count_end(a);
    count_end(b);
    delete_all(&c->w, c->w.a);
}

static void the_leader_is_killed(void **state)
{
    struct cluster *c = *state;
    for (int round = 0; round < 3; round++)
        strike(c, cluster_leader(c), SIGKILL, "leader killed");
}

static void a_follower_is_killed(void **state)
{
    struct cluster *c = *state;
    strike(c, (cluster_leader(c) + 1) % 3, SIGKILL, "follower killed");
}

static void the_leader_stands_still(void **state)
{
    struct cluster *c = *state;
    strike(c, cluster_leader(c), SIGSTOP, "leader stopped");
}

static void a_follower_stands_still(void **state)
{
    struct cluster *c = *state;
    for (unsigned i = 0; i < 2; i++) /* one of them is nearest to one of the clients */
        strike(c, (cluster_leader(c) + 1 + i) % 3, SIGSTOP, "follower stopped");
}

/* put and get look at the deadline themselves. */
static void cut_off_it_is_told_in_time(void **state)
{
    struct cluster *c = *state;
    uint64_t deadline = c->w.a->deadline_ns;
    put_at_last(&c->w, c->w.a, "k", "v");
    for (unsigned i = 0; i < 3; i++)
        member_signal(c, i, SIGSTOP);
    for (int round = 0; round < 2; round++) {
        enum err err = put(&c->w, c->w.a, "k", "w", NULL);
        assert_true(err == ERR_TIMEOUT || err == ERR_REGISTRY);
        err = get(&c->w, c->w.a, "k").err;
        assert_true(err == ERR_TIMEOUT || err == ERR_REGISTRY);
        assert_true(registry_etcd_trouble(c->w.a)[0] != 0);
        assert_true(registry_etcd_has_outage(c->w.a));
    }
    for (int i = 0; i < 5 && c->w.a->deadline_ns <= deadline; i++)
        get(&c->w, c->w.a, "k");
    assert_true(c->w.a->deadline_ns > deadline); /* it backs off: etcd may only be slow */
    for (unsigned i = 0; i < 3; i++)
        member_signal(c, i, SIGCONT);
    wait_until_there(c, c->w.a);
    assert_false(registry_etcd_has_outage(c->w.a));
    struct got got = get(&c->w, c->w.a, "k");
    assert_true(strcmp(got.value, "v") == 0 || strcmp(got.value, "w") == 0);
}

/* Looks after each turn of the loop, while a new client passes over a dead member. */
static void one_failed_endpoint_is_no_outage(void **state)
{
    struct cluster *c = *state;
    const unsigned follower = (cluster_leader(c) + 1) % MEMBERS;
    struct witness witness;
    member_stop(c, follower);
    struct registry *client = client_open(c, follower, MEMBERS);
    client->deadline_ns = PATIENCE_NS;
    witness_begin(&witness, client, "k");
    bool had_trouble = false, had_outage = false;
    while (!witness.here && !had_outage) {
        uv_run(&c->w.loop, UV_RUN_ONCE);
        had_trouble |= registry_etcd_trouble(client)[0] != '\0';
        had_outage = registry_etcd_has_outage(client);
    }
    client->ops->unwatch(client, &witness.watch);
    client_close(c, client);
    member_start(c, follower, NULL, false);
    assert_true(had_trouble);
    assert_false(had_outage);
}

/* The change is not repeated elsewhere, so it says nothing about the other members. */
static void a_change_lost_at_one_member_is_no_outage(void **state)
{
    struct cluster *c = *state;
    const unsigned follower = (cluster_leader(c) + 1) % MEMBERS;
    struct registry *client = client_open(c, follower, MEMBERS);
    put_at_last(&c->w, client, "k", "v");
    member_signal(c, follower, SIGSTOP);
    (void)put(&c->w, client, "k", "w", NULL);
    const bool had_outage = registry_etcd_has_outage(client);
    member_signal(c, follower, SIGCONT);
    client_close(c, client);
    assert_false(had_outage);
}

static void without_a_majority_nothing_changes(void **state)
{
    struct cluster *c = *state;
    put_at_last(&c->w, c->w.a, "k", "v");
    member_stop(c, 1);
    member_stop(c, 2);
    assert_int_not_equal(put(&c->w, c->w.a, "k", "w", NULL), OK);
    assert_int_not_equal(get(&c->w, c->w.a, "k").err, OK);
    member_start(c, 1, NULL, false);
    member_start(c, 2, NULL, false);
    wait_until_there(c, c->w.a);
    put_at_last(&c->w, c->w.a, "k", "x");
    wait_until_there(c, c->w.b);
    assert_string_equal(get(&c->w, c->w.b, "k").value, "x");
}

/* The endpoint of the stream stands still, or is gone: the watch goes on elsewhere. */
static void watches_move_on(void **state)
{
    struct cluster *c = *state;
    struct witness witness;
    witness_begin(&witness, c->w.b, "k");
    witness_expect(&c->w, &witness, "here ");
    for (unsigned i = 0; i < 3; i++) {
        char value[8], want[32];
        member_signal(c, i, SIGSTOP);
        snprintf(value, sizeof value, "%u", i);
        snprintf(want, sizeof want, "+k=%u ", i);
        while (put(&c->w, c->w.a, "k", value, NULL) != OK)
            ;
        witness_expect(&c->w, &witness, want);
        member_signal(c, i, SIGCONT);
        wait_until_there(c, c->w.a);
    }
    assert_int_equal(witness.losses, 0);
    c->w.b->ops->unwatch(c->w.b, &witness.watch);
}

/* While the watch was away, etcd has forgotten what it missed. */
static void what_was_forgotten_is_told_as_lost(void **state)
{
    struct cluster *c = *state;
    struct registry *lone = client_open(c, 0, 1);
    struct witness witness;
    char body[64];
    uint64_t revision = 0;
    put_at_last(&c->w, c->w.b, "k1", "v");
    put_at_last(&c->w, c->w.b, "k2", "v");
    witness_begin(&witness, lone, "k");
    witness_expect(&c->w, &witness, "here ");
    member_stop(c, 0);
    for (int i = 0; i < 10; i++)
        while (put(&c->w, c->w.b, "k2", "w", &revision) != OK)
            ;
    assert_int_equal(delete_key(&c->w, c->w.b, "k1"), OK);
    snprintf(body, sizeof body, "{\"revision\":\"%llu\"}", (unsigned long long)revision);
    free(ask_member(c, 1, "/v3/kv/compaction", body));
    member_start(c, 0, NULL, false);
    witness_expect(&c->w, &witness, "here lost +k2=w here ");
    assert_int_equal(witness.losses, 1);
    assert_int_equal(put(&c->w, c->w.b, "k3", "v", NULL), OK);
    witness_expect(&c->w, &witness, "+k2=w here +k3=v ");
    lone->ops->unwatch(lone, &witness.watch);
    client_close(c, lone);
}

#define BURST 1000u

struct burst {
    struct registry *registry;
    struct registry_change changes[BURST];
    struct registry_write writes[BURST];
    char keys[BURST][16];
    unsigned made, failed, most_at_once;
    bool done;
};

/* As a replica, which repeats its proposal. */
static void burst_answered(struct registry_change *change)
{
    struct burst *burst = change->ctx;
    unsigned at_once = 0;
    for (const struct ask *ask = client_of(burst->registry)->asks; ask; ask = ask->next)
        at_once += ask->under_way && ask->user;
    burst->most_at_once = at_once > burst->most_at_once ? at_once : burst->most_at_once;
    burst->failed += change->err != OK;
    if (change->err != OK)
        burst->registry->ops->change(burst->registry, change);
    else
        burst->done = ++burst->made == BURST;
}

/* When a node fails, all of its volumes change their views at once. The stream, its probe and the
 * lease must still find a connection. */
static void a_burst_leaves_connections_free(void **state)
{
    struct cluster *c = *state;
    static struct burst burst;
    const uint64_t began = uv_hrtime();
    burst.registry = c->w.a;
    for (unsigned i = 0; i < BURST; i++) {
        (void)snprintf(burst.keys[i], sizeof burst.keys[i], "view/%u", i % 10);
        burst.writes[i] = (struct registry_write){burst.keys[i], bytes_from("v"), false};
        burst.changes[i] = (struct registry_change){
            .writes = &burst.writes[i], .write_count = 1, .done = burst_answered, .ctx = &burst};
        c->w.a->ops->change(c->w.a, &burst.changes[i]);
    }
    wait_for(&c->w, &burst.done);
    print_message("%u changes: %.1f s, %u tries failed\n", BURST,
                  (double)(uv_hrtime() - began) / 1e9, burst.failed);
    assert_in_range(burst.most_at_once, 1, HTTP_TO_ONE_MAX - 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_clients, close_clients)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(three_members_answer),
        TEST(a_burst_leaves_connections_free),
        TEST(the_leader_is_killed),
        TEST(a_follower_is_killed),
        TEST(the_leader_stands_still),
        TEST(a_follower_stands_still),
        TEST(cut_off_it_is_told_in_time),
        TEST(without_a_majority_nothing_changes),
        TEST(watches_move_on),
        TEST(what_was_forgotten_is_told_as_lost),
        TEST(a_change_lost_at_one_member_is_no_outage),
        TEST(one_failed_endpoint_is_no_outage),
    };
    return cmocka_run_group_tests_name("faults", tests, start_three, stop);
}
