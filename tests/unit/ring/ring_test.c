/* SPDX-License-Identifier: MIT
 *
 * ring_test.c: the Chord ring (core/ring) among simulated cells. PACTFS_SOAK=1 runs more seeds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "../soak.h"
#include "world.h"

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)

static uint64_t seeds(uint64_t usual)
{
    return soak_count(usual, 6 * usual);
}

static uint64_t settle(struct world *world, uint64_t most_ms)
{
    uint64_t took_ms = world_settle(world, most_ms);
    assert_true(world_is_ideal(world));
    return took_ms;
}

/* The first `count` of a random order join, one in each `pause_ms`. */
static void populate(struct world *world, uint32_t count, uint64_t pause_ms)
{
    uint32_t first = chance_below(&world->chance, world->count);
    world_start(world, first, first);
    world_run(world, SECOND);
    for (uint32_t joined = 1; joined < count;) {
        uint32_t i = chance_below(&world->chance, world->count);
        if (world->cells[i].ring)
            continue;
        world_start(world, i, world_any_member(world));
        world_run(world, pause_ms);
        joined++;
    }
    settle(world, 2 * MINUTE);
}

/* As a client does, from a member's contacts. `liar` answers GET with `lie`. */
struct client {
    struct ring_lookup lookup;
    const struct ring *liar;
    const struct ring_record *lie;
};

static void look_up(struct world *world, struct client *client)
{
    struct ring_message request, reply;
    const struct ring_record *to;
    ring_lookup_add(&client->lookup, &world->cells[world_any_member(world)].record);
    while ((to = ring_lookup_next(&client->lookup, &request))) {
        struct ring *member = world_reach(world, to);
        if (member)
            ring_answer(member, &request, &reply);
        if (member && member == client->liar && request.kind == RING_GET)
            reply.record = *client->lie;
        ring_lookup_reply(&client->lookup, member ? &reply : NULL);
    }
}

/* Returns the hops, with the one to the first owner. */
static uint32_t expect_record(struct world *world, const struct ring_record *record)
{
    static struct client client;
    ring_lookup_begin(&client.lookup, RING_GET, record->key);
    look_up(world, &client);
    assert_int_equal(client.lookup.record.len, record->len);
    assert_memory_equal(client.lookup.record.bytes, record->bytes, record->len);
    return client.lookup.hops + 1;
}

static uint32_t put(struct world *world, const struct ring_record *record)
{
    static struct client client;
    ring_lookup_begin(&client.lookup, RING_PUT, record->key);
    client.lookup.record = *record;
    look_up(world, &client);
    return client.lookup.replicas;
}

static uint32_t holders(const struct world *world, uint64_t key)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < world->count; i++)
        for (uint32_t k = 0; world->cells[i].ring && k < world->cells[i].ring->stored_count; k++)
            count += world->cells[i].ring->stored[k].record.key == key;
    return count;
}

/* The first request goes to a random member, which stands for the one that asks. */
static void expect_few_hops(struct world *world, const char *when)
{
    uint32_t hops = 0, lookups = 0;
    for (uint32_t i = 0; i < world->count; i++)
        if (world->cells[i].ring) {
            hops += expect_record(world, &world->cells[i].record) - 1;
            lookups++;
        }
    print_message("%s: %.2f hops on average among %u cells\n", when, (double)hops / lookups,
                  lookups);
    assert_true(hops <= 6 * lookups);
}

static void churn(struct world *world, uint32_t changes, uint64_t pause_ms)
{
    while (changes--) {
        uint32_t leaves = world_any_member(world), joins, contact;
        if (world->checks && !world_may_fail(world, leaves))
            continue;
        world_stop(world, leaves);
        do {
            joins = chance_below(&world->chance, world->count);
            contact = world_any_member(world);
        } while (world->cells[joins].ring || (world->checks && !world->cells[contact].base));
        world_start(world, joins, contact);
        world_run(world, chance_below(&world->chance, 2 * (uint32_t)pause_ms));
    }
}

static void a_thousand_cells(void **state)
{
    (void)state;
#ifdef __SANITIZE_ADDRESS__
    if (!getenv("PACTFS_SOAK"))
        skip(); /* too slow here; the other cases run the same code */
#endif
    for (uint64_t seed = 1; seed <= seeds(1); seed++) {
        struct world *world = world_new(1280, seed);
        populate(world, 1024, 50);
        world_run(world, 30 * SECOND);
        expect_few_hops(world, "new");
        churn(world, 256, 200);
        print_message("one ring %.1f s after churn\n", (double)settle(world, 10 * MINUTE) / 1000);
        world_run(world, 80 * SECOND); /* each cell publishes its record again */
        expect_few_hops(world, "after churn");
        world_free(world);
    }
}

static void invariants_under_churn(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seeds(6); seed++) {
        struct world *world = world_new(32, seed);
        populate(world, 20, 100);
        for (uint32_t base = 0; base <= RING_SUCCESSORS;) {
            struct world_cell *cell = &world->cells[world_any_member(world)];
            base += !cell->base;
            cell->base = true;
        }
        world->checks = true;
        churn(world, 60, 1500);
        settle(world, 2 * MINUTE);
        world_free(world);
    }
}

/* Zave's assumptions do not hold in these. */
static void rings_reunite(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seeds(6); seed++) {
        struct world *world = world_new(seed % 2 ? 48 : 5, seed);
        populate(world, world->count, 100);
        for (uint32_t i = 0; i < world->count; i++)
            world->cells[i].side = chance_coin(&world->chance);
        world_run(world, 5 * MINUTE);
        for (uint32_t i = 0; i < world->count; i++)
            world->cells[i].side = 0;
        settle(world, 10 * MINUTE);
        for (uint32_t i = 0; i < world->count; i++)
            world_restart(world, i);
        settle(world, 10 * MINUTE);
        for (uint32_t i = 0; i <= RING_SUCCESSORS && world->count > 5; i++)
            world_stop(world, i);
        settle(world, 10 * MINUTE);
        world_free(world);
    }
}

static void a_cell_moves(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < seeds(12); seed++) {
        struct world *world = world_new(2 + (uint32_t)(seed % 12), seed);
        populate(world, world->count, 100);
        world_run(world, MINUTE);
        uint32_t moves = world_any_member(world);
        world->cells[moves].record = world_record(world, moves, 0, 2);
        world_restart(world, moves);
        world_run(world, 5 * SECOND);
        assert_true(holders(world, world->cells[moves].record.key) >= 2);
        expect_record(world, &world->cells[moves].record);
        settle(world, MINUTE);
        world_free(world);
    }
}

/* RG5: every cell is replaced, the pointer's own among the first. */
static void a_pointer_outlives_its_cell(void **state)
{
    struct world *world = world_new(40, 1);
    uint32_t first[40] = {0}, count = 0;
    (void)state;
    populate(world, 20, 100);
    for (uint32_t i = 0; i < world->count; i++)
        if (world->cells[i].ring)
            first[count++] = i;
    const struct ring_record pointer = world_record(world, first[0], 'v', 1);
    assert_false(pointer.of_cell);
    assert_int_equal(put(world, &pointer), RING_REPLICAS);
    for (uint32_t i = 0; i < world->count; i++)
        if (!world->cells[i].ring) {
            world_start(world, i, first[0]);
            world_run(world, 10 * SECOND);
        }
    while (count--) {
        world_stop(world, first[count]);
        world_run(world, 30 * SECOND);
        expect_record(world, &pointer);
    }
    world_run(world, 10 * MINUTE);
    assert_int_equal(holders(world, pointer.key), RING_REPLICAS);
    world->epoch_s += RING_LIFETIME_S;
    world_run(world, 10 * SECOND);
    assert_int_equal(holders(world, pointer.key), 0);
    assert_int_equal(put(world, &pointer), 0);
    world_free(world);
}

static void forgeries(void **state)
{
    static struct client client;
    struct world *world = world_new(12, 1);
    struct ring_record altered;
    (void)state;
    populate(world, world->count, 100);
    const struct ring_record old = world_record(world, 0, 'v', 1);
    const struct ring_record real = world_record(world, 0, 'v', 2);
    const struct ring_record foreign = world_record(world, 1, 'v', 99);
    for (size_t i = 0; i < real.len; i++) { /* RR2 */
        uint8_t bytes[RING_RECORD_MAX];
        memcpy(bytes, real.bytes, real.len);
        bytes[i] ^= 1;
        assert_int_not_equal(
            ring_record_read(world->cells[0].signer, (struct bytes){bytes, real.len}, &altered),
            OK);
    }
    put(world, &real);
    put(world, &old);     /* RR3 */
    put(world, &foreign); /* RR1 */
    expect_record(world, &real);
    for (uint32_t i = 0; i < 2 * world->count; i++) { /* RL2 */
        client.liar = world->cells[i / 2].ring;
        client.lie = i % 2 ? &old : &foreign;
        ring_lookup_begin(&client.lookup, RING_GET, real.key);
        look_up(world, &client);
        assert_memory_equal(client.lookup.record.bytes, real.bytes, real.len);
    }
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(invariants_under_churn),
                                       cmocka_unit_test(rings_reunite),
                                       cmocka_unit_test(a_cell_moves),
                                       cmocka_unit_test(forgeries),
                                       cmocka_unit_test(a_pointer_outlives_its_cell),
                                       cmocka_unit_test(a_thousand_cells)};
    return cmocka_run_group_tests_name("ring", tests, NULL, NULL);
}
