/* SPDX-License-Identifier: MIT
 *
 * scan_test.c: a scan finds what is present, and does not pay again for what was deleted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "world.h"

#define DIRECTORY 5u
#define NAMES     2000u
#define REST_NS   UINT64_C(1000000)

static const struct env_ops *plain_ops;
static struct env_ops counting_ops;
static uint32_t seeks;

static enum err count_seek(struct env_cursor *cursor, struct bytes key, struct bytes *found,
                           struct bytes *value)
{
    seeks++;
    return plain_ops->cursor_seek(cursor, key, found, value);
}

static void begin(struct world *w, uint64_t seed)
{
    struct store_error error = {""};
    world_new(w, seed);
    assert_int_equal(world_open(w, &error), OK);
}

static struct object_key name_key(uint64_t sub)
{
    return (struct object_key){OBJECT_DIRENT, DIRECTORY, sub};
}

static void commit(struct world *w, uint64_t first, uint32_t count, enum write_action action)
{
    static struct write writes[NAMES];
    uint64_t lsn;
    for (uint32_t i = 0; i < count; i++)
        writes[i] = (struct write){.action = action,
                                   .key = name_key(first + i),
                                   .value = bytes_from(action == WRITE_PUT ? "name" : "")};
    while (!store_has_room(w->store))
        sim_run_idle(w->sim, REST_NS);
    const struct stamp stamp = hlc_next(&w->clock, w->env->ops->wall_ns(w->env));
    assert_int_equal(store_commit(w->store, &(struct write_set){writes, count}, stamp, false, &lsn),
                     OK);
}

struct listing {
    bool has[NAMES];
    uint32_t count;
};

static bool list_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct listing *listing = ctx;
    assert_true(version->present && !listing->has[key->sub]);
    listing->has[key->sub] = true;
    listing->count++;
    return true;
}

static struct listing list(struct world *w, uint64_t from, uint64_t to, struct stamp at)
{
    struct listing listing = {0};
    assert_int_equal(
        store_scan(w->store, OBJECT_DIRENT, DIRECTORY, from, to, at, list_one, &listing), OK);
    return listing;
}

static void compare(struct world *w, uint64_t from, uint64_t to, struct stamp at)
{
    const struct listing listing = list(w, from, to, at);
    for (uint64_t sub = from; sub <= to; sub++) {
        struct object_version version;
        assert_int_equal(store_get(w->store, name_key(sub), at, &version), OK);
        assert_int_equal(listing.has[sub], version.present);
    }
}

static void scans_agree_with_lookups(void **state)
{
    const uint32_t names = 300;
    struct store_pin pin;
    struct world w;
    (void)state;
    begin(&w, 1);
    commit(&w, 0, names, WRITE_PUT);
    store_pin(w.store, store_last_stamp(w.store), &pin);
    for (uint32_t step = 1; step <= 600; step++) {
        const bool puts = world_random(&w) % 2;
        const uint32_t count = (uint32_t)(world_random(&w) % (puts ? 3 : 60)) + 1;
        commit(&w, world_random(&w) % (names - count + 1), count, puts ? WRITE_PUT : WRITE_DELETE);
        const uint64_t from = world_random(&w) % names;
        compare(&w, from, from + world_random(&w) % (names - from), STAMP_MAX);
        compare(&w, 0, names - 1, pin.at);
        if (step % 10 == 0) {
            store_unpin(w.store, &pin);
            store_pin(w.store, store_last_stamp(w.store), &pin);
            sim_run_idle(w.sim, 1000 * REST_NS);
        }
    }
    store_unpin(w.store, &pin);
    world_free(&w);
}

static void a_spool_costs_what_it_holds(void **state)
{
    struct world w;
    (void)state;
    begin(&w, 2);
    for (uint32_t first = 0; first < NAMES; first += 100)
        commit(&w, first, 100, WRITE_PUT);
    for (uint32_t first = 0; first < NAMES; first += 100)
        commit(&w, first, 100, WRITE_DELETE);
    assert_true(world_sync(&w));
    plain_ops = w.env->ops;
    counting_ops = *plain_ops;
    counting_ops.cursor_seek = count_seek;
    w.env->ops = &counting_ops;
    assert_int_equal(list(&w, 0, UINT64_MAX, STAMP_MAX).count, 0);
    assert_true(seeks > NAMES / 2); /* the index has the deletions */
    for (uint32_t round = 0; round < 20; round++) {
        const uint64_t sub = world_random(&w) % NAMES;
        commit(&w, sub, 1, WRITE_PUT);
        seeks = 0;
        assert_int_equal(list(&w, 0, UINT64_MAX, STAMP_MAX).count, 1);
        assert_in_range(seeks, 0, 80);
        commit(&w, sub, 1, WRITE_DELETE);
    }
    w.env->ops = plain_ops;
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scans_agree_with_lookups),
        cmocka_unit_test(a_spool_costs_what_it_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
