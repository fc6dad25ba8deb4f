/* SPDX-License-Identifier: MIT
 *
 * growth_test.c: an empty store reserves little disk space, and its segments grow with it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "world.h"

#define MIB     (UINT64_C(1) << 20)
#define REST_NS UINT64_C(2000000000)
#define VALUE   7000u
#define LARGE   400u /* values of a record that no segment of an empty store holds */

static void rest(struct world *w)
{
    sim_run_idle(w->sim, REST_NS);
}

static void open_store(struct world *w)
{
    struct store_error error = {""};
    assert_int_equal(world_open(w, &error), OK);
    rest(w);
}

/* With the limits of production. */
static void new_store(struct world *w)
{
    struct store_error error = {""};
    world_new(w, 1);
    w->options.limits = store_limits_default();
    w->options.resize = true;
    assert_int_equal(world_open(w, &error), OK);
    w->options.resize = false;
    rest(w);
}

/* One record that puts (or deletes) `count` objects from number `first` on. */
static enum err commit(struct world *w, uint32_t first, uint32_t count, enum write_action action)
{
    static uint8_t value[VALUE];
    static struct write writes[LARGE];
    uint64_t lsn;
    memset(value, 'v', sizeof value);
    for (uint32_t i = 0; i < count; i++)
        writes[i] = (struct write){.action = action,
                                   .key = {OBJECT_INODE, first + i + 1, 0},
                                   .value = {value, action == WRITE_PUT ? VALUE : 0}};
    if (!store_has_room(w->store))
        rest(w);
    struct stamp stamp = hlc_next(&w->clock, w->env->ops->wall_ns(w->env));
    return store_commit(w->store, &(struct write_set){writes, count}, stamp, action != WRITE_PUT,
                        &lsn);
}

static bool has(struct world *w, uint32_t number)
{
    struct object_version version;
    assert_int_equal(
        store_get(w->store, (struct object_key){OBJECT_INODE, number + 1, 0}, STAMP_MAX, &version),
        OK);
    return version.present && version.value.len == VALUE;
}

static void an_empty_store_is_small(void **state)
{
    struct world w;
    (void)state;
    new_store(&w);
    for (uint32_t start = 0; start < 3; start++) {
        assert_int_equal(commit(&w, start, 1, WRITE_PUT), OK);
        rest(&w);
        assert_in_range(sim_disk_used(w.disk), 1, 10 * MIB);
        world_die(&w, true);
        open_store(&w);
        assert_true(has(&w, start));
    }
    world_free(&w);
}

static void a_large_record_enlarges_the_segments(void **state)
{
    struct world w;
    (void)state;
    new_store(&w);
    sim_disk_capacity(w.disk, 12 * MIB);
    assert_int_equal(commit(&w, 0, LARGE, WRITE_PUT), ERR_NOSPC);
    assert_in_range(sim_disk_used(w.disk), 1, 10 * MIB);
    assert_int_equal(commit(&w, LARGE, 1, WRITE_PUT), OK);
    sim_disk_capacity(w.disk, 100 * MIB);
    assert_int_equal(commit(&w, 0, LARGE, WRITE_PUT), OK);
    assert_true(world_sync(&w));
    world_die(&w, true);
    open_store(&w);
    assert_true(has(&w, 0) && has(&w, LARGE - 1) && has(&w, LARGE));
    world_free(&w);
}

static bool note_largest(void *ctx, const char *path, uint64_t size)
{
    uint64_t *largest = ctx;
    if (strstr(path, "/seg/") && size > *largest)
        *largest = size;
    return true;
}

/* Random commits and power cuts, from segments of 32 KiB up to the full size. */
static void growth_survives_crashes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct world w;
        uint64_t largest = 0;
        world_new(&w, seed);
        w.options.limits.first_bytes = 32u << 10;
        open_store(&w);
        for (uint32_t i = 1; i <= 500; i++) {
            if (!store_has_room(w.store))
                rest(&w);
            assert_int_equal(world_commit(&w), OK);
            if (world_random(&w) % 8)
                continue;
            assert_true(world_sync(&w));
            world_die(&w, true);
            open_store(&w);
            world_verify(&w);
        }
        sim_disk_list(w.disk, note_largest, &largest);
        assert_int_equal(largest, w.options.limits.segment_bytes);
        world_free(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_empty_store_is_small),
        cmocka_unit_test(a_large_record_enlarges_the_segments),
        cmocka_unit_test(growth_survives_crashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
