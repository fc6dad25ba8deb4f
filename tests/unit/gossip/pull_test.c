/* SPDX-License-Identifier: MIT
 *
 * pull_test.c: counts the bytes on the slow links of a remote site of production's gossip replicas.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/gossip.h"
#include "sites.h"

#define MS    UINT64_C(1000000)
#define MBIT  UINT64_C(125000)
#define TOTAL (4u << 20) /* bytes of all files */

struct input {
    const char *replicas, *propagate;
    uint32_t remote; /* bits: the sites behind the slow links */
    uint32_t writer; /* the site */
    uint32_t file_bytes;
    uint64_t bytes_per_s, delay_ns;
    bool partitioned; /* while the files are written */
};

static bool crosses(const struct input *in, uint32_t a, uint32_t b)
{
    return (in->remote >> a & 1) != (in->remote >> b & 1);
}

static uint64_t carried(const struct input *in)
{
    uint64_t bytes = 0;
    for (uint32_t a = 1; a <= cell.contract.replicas; a++)
        for (uint32_t b = 1; b <= cell.contract.replicas; b++)
            bytes += crosses(in, a, b) ? cell.received[b][a] : 0;
    return bytes;
}

static void slow_down(const struct input *in)
{
    const struct sim_link link = {.least_ns = in->delay_ns};
    for (uint32_t a = 1; a <= cell.contract.replicas; a++)
        for (uint32_t b = 1; b <= cell.contract.replicas; b++)
            if (crosses(in, a, b)) {
                struct sim_link own = link;
                own.bytes_per_s = in->bytes_per_s;
                sim_net_link(cell.sim, a, b, &own);
                sim_net_cut(cell.sim, a, b, in->partitioned);
            }
    for (uint32_t a = 1; a <= cell.contract.replicas; a++)
        if (in->remote == 1u << a) /* then the network reports progress, as production's does */
            sim_net_bandwidth(cell.sim, a, in->bytes_per_s);
}

static void write_files(struct remote *client, uint32_t file_bytes)
{
    static const uint8_t data[FS_IO_MAX];
    const uint32_t piece = file_bytes < sizeof data ? file_bytes : sizeof data;
    for (uint32_t i = 0; i < TOTAL / file_bytes; i++) {
        char name[16];
        snprintf(name, sizeof name, "f%u", i);
        struct fs_op write = {
            .code = FS_WRITE, .ino = sites_create(client, name).ino, .value = {data, piece}};
        for (; write.offset < file_bytes; write.offset += piece)
            assert_int_equal(sites_ask(client, write).err, OK);
    }
}

static bool all_have(uint64_t ino)
{
    for (uint32_t node = 1; node <= cell.contract.replicas; node++)
        if (!site_has(node, ino))
            return false;
    return true;
}

/* In both directions together. */
static uint64_t percent_carried(struct input in)
{
    sites_begin((const char *const[]){in.replicas, in.propagate, NULL}, 1);
    struct remote *client =
        sites_client(&(struct remote_options){.nodes = &in.writer, .node_count = 1});
    rounds(100);
    sites_serve();
    slow_down(&in);
    sim_net_link(cell.sim, cell.contract.replicas + 1, in.writer, &(struct sim_link){0});
    const uint64_t before = carried(&in);
    write_files(client, in.file_bytes);
    const uint64_t last = sites_create(client, "last").ino;
    in.partitioned = false;
    slow_down(&in);
    for (uint32_t waited = 0; !all_have(last); waited++) {
        assert_true(waited < UINT64_C(15) * TOTAL / in.bytes_per_s + 300);
        rounds(1);
    }
    rounds(25);
    const uint64_t percent = (carried(&in) - before) * 100 / TOTAL;
    sites_end();
    return percent;
}

#define ONCE(...) \
    assert_in_range(percent_carried((struct input){.replicas = __VA_ARGS__}), 100, 135)

static void a_file_reaches_a_remote_site_once(void **state)
{
    (void)state;
    ONCE("replicas=3", NULL, 1u << 3, 1, TOTAL, 2 * MBIT, MS);
    ONCE("replicas=6", NULL, 1u << 1, 4, TOTAL, 2 * MBIT, MS);
    ONCE("replicas=3", NULL, 1u << 3, 2, TOTAL, MBIT / 2, MS);
    ONCE("replicas=4", NULL, 1u << 2, 3, TOTAL, 20 * MBIT, 300 * MS);
    ONCE("replicas=4", NULL, 1u << 4, 1, 16u << 10, 2 * MBIT, 50 * MS);
    ONCE("replicas=4", "propagate=push", 1u << 4, 1, TOTAL, 2 * MBIT, MS);
    ONCE("replicas=4", "propagate=pull", 1u << 4, 1, TOTAL, 2 * MBIT, MS);
}

static void a_file_leaves_a_remote_site_once(void **state)
{
    (void)state;
    ONCE("replicas=3", NULL, 1u << 3, 3, TOTAL, 2 * MBIT, MS);
    ONCE("replicas=5", NULL, 1u << 1, 1, TOTAL, 2 * MBIT, MS);
    ONCE("replicas=4", NULL, 1u << 2, 2, TOTAL, 20 * MBIT, 300 * MS);
    ONCE("replicas=4", NULL, 1u << 4, 4, 16u << 10, 2 * MBIT, 50 * MS);
}

static void a_backlog_crosses_once_after_a_partition(void **state)
{
    (void)state;
    ONCE("replicas=4", NULL, 1u << 4, 1, TOTAL, 2 * MBIT, MS, true);
    ONCE("replicas=4", NULL, 1u << 4, 4, TOTAL, 2 * MBIT, MS, true);
}

static void a_file_crosses_once_between_two_sites_of_several_replicas(void **state)
{
    (void)state;
    ONCE("replicas=4", NULL, 1u << 3 | 1u << 4, 2, TOTAL, 20 * MBIT, 20 * MS);
    ONCE("replicas=5", NULL, 1u << 1 | 1u << 4, 4, TOTAL, 20 * MBIT, 20 * MS);
}

static const struct env_ops *plain_ops;
static uint64_t readings;

static uint64_t ticking_mono_ns(struct env *env)
{
    return plain_ops->mono_ns(env) + readings++;
}

/* The simulator's clock stands still during an event, and a real one does not. */
static void a_peer_may_become_due_at_any_reading_of_the_clock(void **state)
{
    (void)state;
    for (uint64_t due = 0; due < 16; due++) {
        sites_begin((const char *const[]){"replicas=3", NULL}, 1);
        rounds(100);
        struct lazy *l = (struct lazy *)(void *)cell.sites[0].manager;
        struct neighbour *peer = &l->neighbours[0];
        assert_true(past_add(&peer->has, (struct stamp){.time = UINT64_MAX, .node = peer->node}));
        peer->taking = (struct pull_taking){.offer_ns = 1, .again_ns = now_ns(l) + due};
        struct env_ops ticking = *(plain_ops = l->env->ops);
        ticking.mono_ns = ticking_mono_ns;
        l->env->ops = &ticking;
        for (readings = 0; l->pulls.lanes[PULL_FAR].stage == PULL_NONE; pull_go_on(l))
            assert_true(readings < 100);
        assert_int_equal(l->pulls.lanes[PULL_FAR].node, peer->node);
        l->env->ops = plain_ops;
        sites_end();
    }
}

static void idle_replicas_say_little(void **state)
{
    static const uint32_t first = 1;
    (void)state;
    sites_begin((const char *const[]){"replicas=3", NULL}, 1);
    struct remote *client =
        sites_client(&(struct remote_options){.nodes = &first, .node_count = 1});
    sites_create(client, "one");
    rounds(3000);
    const uint64_t before = cell.messages[3][2];
    rounds(100);
    assert_in_range(cell.messages[3][2] - before, 20, 26);
    sites_end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_reaches_a_remote_site_once),
        cmocka_unit_test(a_file_leaves_a_remote_site_once),
        cmocka_unit_test(a_backlog_crosses_once_after_a_partition),
        cmocka_unit_test(a_file_crosses_once_between_two_sites_of_several_replicas),
        cmocka_unit_test(a_peer_may_become_due_at_any_reading_of_the_clock),
        cmocka_unit_test(idle_replicas_say_little),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
