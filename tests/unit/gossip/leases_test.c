/* SPDX-License-Identifier: MIT
 *
 * leases_test.c: the leases of gossip replicas (replica/clients/lessees.c, client/cache/grantor.c).
 * One client uses site 1. The other, whose cache is watched, uses site 2 and can turn to site 3.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "../mutants.h"
#include "sites.h"

#define HOLDER   5u  /* its number in the network */
#define FAILOVER 10u /* rounds */
#define MS       UINT64_C(1000000)
#define NO_SUCH  12345u /* inode */

static struct remote *writer, *holder;
static bool kernel_is_slow;
static uint64_t unanswered; /* the token of a recall */

static void recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    (void)ctx;
    (void)inos;
    (void)count;
    if (kernel_is_slow)
        unanswered = token;
    else
        remote_forgotten(holder, token);
}

static void begin(const char *cache)
{
    static const uint32_t nodes[] = {1, 2, 3};
    kernel_is_slow = false;
    unanswered = 0;
    sites_begin((const char *const[]){"replicas=3", cache, NULL}, 1);
    rounds(10 * FAILOVER);
    sites_serve();
    writer = sites_client(&(struct remote_options){.nodes = nodes, .node_count = 1});
    holder = sites_client(
        &(struct remote_options){.nodes = nodes + 1, .node_count = 2, .recalled = recalled});
    rounds(FAILOVER);
}

static void cut_holder(uint32_t site, bool cut)
{
    sim_net_cut(cell.sim, HOLDER, site, cut);
    sim_net_cut(cell.sim, site, HOLDER, cut);
}

static struct site_answer look_up(void)
{
    return sites_ask(
        holder, (struct fs_op){.code = FS_LOOKUP, .ino = FS_ROOT_INO, .name = bytes_from("news")});
}

/* Returns for how long. */
static uint64_t cache_missing_name(void)
{
    for (uint32_t i = 0; i < 3; i++) /* the reply that begins an epoch is not cached */
        look_up();
    const struct site_answer again = look_up();
    assert_true(again.err == ERR_NOENT && again.at_once && again.keep_ns > 500 * MS);
    return again.keep_ns;
}

/* The reply renews the promise, and supplies nothing of the root. */
static void ask_a_replica(void)
{
    assert_false(sites_ask(holder, (struct fs_op){.code = FS_GETATTR, .ino = NO_SUCH}).at_once);
}

/* LE1, LE2 */
static void gossip_waits_for_the_recall(void **state)
{
    (void)state;
    begin(NULL);
    cache_missing_name();
    rounds(1);
    kernel_is_slow = true;
    const uint64_t ino = sites_create(writer, "news").ino;
    rounds(1);
    assert_true(site_has(3, ino) && unanswered);
    assert_false(site_has(2, ino));
    remote_forgotten(holder, unanswered);
    sim_advance(cell.sim, 100 * MS);
    assert_true(site_has(2, ino));
    assert_int_equal(look_up().ino, ino);
    sites_end();
}

/* LE1 */
static void a_forgotten_client_empties_its_cache(void **state)
{
    (void)state;
    begin(NULL);
    cache_missing_name();
    cut_holder(2, true);
    cut_holder(3, true);
    rounds(6 * FAILOVER);
    const uint64_t ino = sites_create(writer, "news").ino;
    rounds(FAILOVER);
    cut_holder(2, false);
    ask_a_replica();
    assert_int_equal(look_up().ino, ino);
    sites_end();
}

/* GR2: until then the kernel may use what the first replica said. */
static void a_client_changes_its_replica_after_its_lease(void **state)
{
    (void)state;
    begin(NULL);
    const uint64_t keep_ns = cache_missing_name(), began = sim_now(cell.sim);
    cut_holder(2, true);
    remote_lost(holder, 2);
    const uint64_t ino = sites_create(writer, "news").ino;
    ask_a_replica();
    assert_true(sim_now(cell.sim) - began >= keep_ns);
    assert_int_equal(look_up().ino, ino);
    sites_end();
}

/* GR7 */
static void written_back_changes_wait_for_their_replica(void **state)
{
    (void)state;
    begin("cache=write-back");
    sites_create(holder, "first");
    cache_missing_name();
    cut_holder(2, true);
    const struct site_answer made = sites_create(holder, "news");
    assert_true(made.at_once);
    remote_lost(holder, 2);
    rounds(4 * FAILOVER);
    assert_false(site_has(3, made.ino));
    rounds(4 * FAILOVER);
    assert_true(site_has(3, made.ino));
    sites_end();
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gossip_waits_for_the_recall),
        cmocka_unit_test(a_forgotten_client_empties_its_cache),
        cmocka_unit_test(a_client_changes_its_replica_after_its_lease),
        cmocka_unit_test(written_back_changes_wait_for_their_replica),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
