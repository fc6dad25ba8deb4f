/* SPDX-License-Identifier: MIT
 *
 * traffic_test.c: counts what an idle client and a repair send, with production's replicas of
 * several schemes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/fs/inode.h"
#include "sites.h"

#define SECOND UINT64_C(1000000000)
#define MIB    (UINT64_C(1) << 20)
#define CLIENT 4u /* the first one's number */

static const uint32_t nodes[] = {1, 2, 3};

static struct remote *begin(const char *preset, const char *word)
{
    sites_begin((const char *const[]){preset, word, NULL}, 1);
    sim_advance(cell.sim, 10 * SECOND);
    return sites_client(&(struct remote_options){.nodes = nodes, .node_count = 3});
}

static uint64_t sent_in(uint64_t ns)
{
    const uint64_t before =
        cell.messages[1][CLIENT] + cell.messages[2][CLIENT] + cell.messages[3][CLIENT];
    sim_advance(cell.sim, ns);
    return cell.messages[1][CLIENT] + cell.messages[2][CLIENT] + cell.messages[3][CLIENT] - before;
}

static struct fs_op lookup(const char *name)
{
    return (struct fs_op){.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from(name)};
}

/* --- clients --- */

static void an_idle_client_renews_rarely_and_keeps_its_cache(void **state)
{
    struct remote *client = begin("preset=strong", NULL);
    (void)state;
    sites_create(client, "one");
    sites_create(client, "two");
    sim_advance(cell.sim, 15 * SECOND);
    assert_in_range(sent_in(160 * SECOND), 9, 11);
    assert_false(sites_ask(client, lookup("one")).at_once);
    assert_true(remote_unheard(client) < SECOND);
    assert_true(sites_ask(client, lookup("two")).at_once);
    sites_end();
}

/* An offline client would go over to its hoard. */
static void a_rest_is_no_silence_of_the_primary(void **state)
{
    struct remote *client = begin("preset=strong", NULL);
    (void)state;
    sites_create(client, "one");
    sim_advance(cell.sim, 15 * SECOND);
    for (uint32_t i = 0; i < 40000; i++) {
        sim_advance(cell.sim, SECOND / 5000);
        assert_true(remote_unheard(client) < SECOND);
    }
    sim_net_partition(cell.sim, UINT64_C(1) << CLIENT, true);
    while (remote_unheard(client) == 0)
        assert_true(sim_step(cell.sim));
    assert_true(remote_unheard(client) < SECOND);
    sim_advance(cell.sim, 5 * SECOND);
    assert_true(remote_unheard(client) >= 5 * SECOND);
    sites_end();
}

static void nobody_waits_for_a_client_that_rests(void **state)
{
    struct remote *client = begin("preset=strong", NULL);
    struct remote *other = sites_client(&(struct remote_options){.nodes = nodes, .node_count = 3});
    const struct fs_op remove = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from("one")};
    (void)state;
    sites_create(client, "one");
    sim_advance(cell.sim, 15 * SECOND);
    sim_net_partition(cell.sim, UINT64_C(1) << CLIENT, true);
    const uint64_t began = sim_now(cell.sim);
    assert_int_equal(sites_ask(other, remove).err, OK);
    assert_true(sim_now(cell.sim) - began < SECOND / 2);
    sim_net_partition(cell.sim, UINT64_C(1) << CLIENT, false);
    assert_int_equal(sites_ask(client, lookup("one")).err, ERR_NOENT);
    sites_end();
}

static void a_client_with_a_lock_does_not_rest(void **state)
{
    struct remote *client = begin("preset=strong", NULL);
    const struct fs_op lock = {.code = FS_LOCK,
                               .ino = sites_create(client, "one").ino,
                               .lock = {.type = LOCK_EXCLUSIVE, .owner = 1, .last = LOCK_END}};
    (void)state;
    assert_int_equal(sites_ask(client, lock).err, OK);
    sim_advance(cell.sim, 30 * SECOND);
    assert_true(sent_in(10 * SECOND) >= 20);
    sites_end();
}

/* --- repair --- */

/* Node 3 misses so much, and gets it at 2 MiB a second. */
static void expect_limited_repair(const char *preset, uint64_t missed, uint64_t keep_log)
{
    static uint8_t data[FS_IO_MAX / 4];
    struct remote *client = begin(preset, "repair-rate=2M");
    struct fs_op write = {
        .code = FS_WRITE, .ino = sites_create(client, "large").ino, .value = {data, sizeof data}};
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(i % 251 + 1);
    store_keep_log(cell.sites[0].store, keep_log);
    sim_net_partition(cell.sim, UINT64_C(1) << 3, true);
    sim_advance(cell.sim, 30 * SECOND);
    for (; write.offset < missed; write.offset += sizeof data)
        assert_int_equal(sites_ask(client, write).err, OK);
    const uint64_t last = sites_create(client, "last").ino;
    sim_advance(cell.sim, 30 * SECOND);
    sim_net_partition(cell.sim, UINT64_C(1) << 3, false);
    const uint64_t before = cell.received[3][1] + cell.received[3][2];
    struct rm_status status = {0};
    for (uint64_t seconds = 1; !status.member || !site_has(3, last); seconds++) {
        sim_advance(cell.sim, SECOND);
        assert_true(cell.received[3][1] + cell.received[3][2] - before <= (2 * seconds + 3) * MIB);
        assert_true(seconds < missed / (2 * MIB) * 3 / 2 + 5);
        rm_status(cell.sites[2].manager, &status);
    }
    assert_true(cell.received[3][1] + cell.received[3][2] - before >= missed);
    sites_end();
}

static void a_replica_catches_up_from_the_log_at_the_rate(void **state)
{
    (void)state;
    expect_limited_repair("preset=strong", 24 * MIB, 256 * MIB);
}

static void a_state_transfer_keeps_to_the_rate(void **state)
{
    (void)state;
    expect_limited_repair("preset=strong", 24 * MIB, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_client_renews_rarely_and_keeps_its_cache),
        cmocka_unit_test(a_rest_is_no_silence_of_the_primary),
        cmocka_unit_test(nobody_waits_for_a_client_that_rests),
        cmocka_unit_test(a_client_with_a_lock_does_not_rest),
        cmocka_unit_test(a_replica_catches_up_from_the_log_at_the_rate),
        cmocka_unit_test(a_state_transfer_keeps_to_the_rate),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
