/* SPDX-License-Identifier: MIT
 *
 * ancestry_test.c: the timelines in a volume's log.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/ancestry.h"
#include "fixture.h"

#define NODE           7u /* the fixture's */
#define CLONE_TIMELINE 99u

struct state {
    struct ancestry ancestry;
    uint64_t offset;
};

static struct state state_of(struct fixture *f)
{
    struct state state = {.offset = store_last_stamp(f->store).time};
    ancestry_of_store(f->store, &state.ancestry);
    return state;
}

static struct state change(struct fixture *f, const char *name)
{
    fixture_make(f, FS_ROOT_INO, name);
    fixture_sync(f);
    return state_of(f);
}

static enum timeline_relation relate(struct state a, struct state b)
{
    return timeline_compare((struct timeline_position){&a.ancestry, a.offset},
                            (struct timeline_position){&b.ancestry, b.offset});
}

/* Every world of the fixture has the same random numbers. */
static void restart(struct fixture *f, uint32_t draws)
{
    fixture_restart(f, true);
    while (draws--)
        (void)f->env->ops->random(f->env);
}

/* As a primary of release 0.5 would, a second later. */
static void write_without_timeline(struct fixture *f, uint32_t node)
{
    struct replica *old;
    struct write write = {WRITE_PUT, {OBJECT_SESSION, 5, 5}, .value = text_bytes("reply")};
    sim_advance(f->sim, UINT64_C(1000000000));
    assert_int_equal(replica_new_member(f->env, f->store, node, NULL, &old), OK);
    assert_int_equal(replica_commit(old, &(struct write_set){&write, 1}, true), OK);
    replica_free(old);
    replica_succeed(f->replica);
}

static void a_restart_begins_a_timeline_with_its_first_change(void **unused)
{
    struct fixture f;
    (void)unused;
    fixture_new(&f, NULL);
    const struct state first = change(&f, "a"), second = change(&f, "b");
    assert_int_equal(second.ancestry.count, 1);
    assert_int_equal(relate(first, second), TIMELINE_ANCESTOR);
    restart(&f, 0);
    assert_int_equal(fixture_getattr(&f, FS_ROOT_INO, NULL), OK);
    assert_int_equal(relate(second, state_of(&f)), TIMELINE_EQUAL);
    const struct state third = change(&f, "c");
    assert_int_equal(third.ancestry.count, 2);
    assert_int_equal(third.ancestry.timelines[0].fork, second.offset);
    assert_int_equal(relate(first, third), TIMELINE_ANCESTOR);
    assert_int_equal(relate(third, second), TIMELINE_DESCENDANT);
    fixture_free(&f);
}

static void a_restored_image_forks(void **unused)
{
    struct fixture f;
    (void)unused;
    fixture_new(&f, NULL);
    const struct state common = change(&f, "a");
    struct sim_disk *image = sim_disk_clone(f.disk), *newer = f.disk;
    const struct state lost = change(&f, "b");
    f.disk = image;
    restart(&f, 1);
    assert_int_equal(relate(lost, state_of(&f)), TIMELINE_DESCENDANT);
    sim_advance(f.sim, UINT64_C(60000000000));
    change(&f, "c");
    const struct state later = change(&f, "d");
    assert_true(later.offset > lost.offset);
    assert_int_equal(relate(lost, later), TIMELINE_FORKED);
    assert_int_equal(relate(common, later), TIMELINE_ANCESTOR);
    fixture_free(&f);
    sim_disk_free(newer);
}

static void records_of_an_older_release_are_on_no_timeline(void **unused)
{
    (void)unused;
    for (uint32_t node = NODE; node <= NODE + 1; node++) {
        struct fixture f;
        fixture_new(&f, NULL);
        const struct state before = change(&f, "a");
        const struct stamp last = store_last_stamp(f.store);
        write_without_timeline(&f, node);
        assert_int_equal(state_of(&f).ancestry.count, 0);
        struct state earlier = {.offset = last.time};
        ancestry_up_to(f.store, last, &earlier.ancestry);
        assert_int_equal(relate(before, earlier), TIMELINE_EQUAL);
        const struct state after = change(&f, "b");
        assert_int_equal(after.ancestry.count, 1);
        assert_int_equal(relate(before, after), TIMELINE_UNKNOWN);
        assert_int_equal(relate(after, change(&f, "c")), TIMELINE_ANCESTOR);
        fixture_free(&f);
    }
}

static void a_failed_commit_begins_no_timeline(void **unused)
{
    static uint8_t value[OBJECT_VALUE_MAX];
    struct write writes[1024];
    const struct store_limits limits = store_limits_small();
    struct fixture f;
    (void)unused;
    for (uint32_t i = 0; i < 1024; i++)
        writes[i] =
            (struct write){WRITE_PUT, {OBJECT_SESSION, 5, i}, .value = {value, sizeof value}};
    fixture_new(&f, &limits);
    const struct state before = change(&f, "a");
    restart(&f, 0);
    assert_int_equal(replica_commit(f.replica, &(struct write_set){writes, 1024}, true), ERR_LIMIT);
    assert_int_equal(state_of(&f).ancestry.count, 1);
    fixture_sync(&f);
    assert_int_equal(change(&f, "b").ancestry.count, 2);
    assert_int_equal(replica_commit(f.replica, &(struct write_set){writes, 1024}, true), ERR_LIMIT);
    const struct state after = change(&f, "c");
    assert_int_equal(after.ancestry.count, 2);
    assert_int_equal(relate(before, after), TIMELINE_ANCESTOR);
    fixture_free(&f);
}

/* Leaves the store as a state transfer does whose snapshot has a clone's record in place of the
 * last one, with an equal stamp. */
static struct state adopt_record_of_clone(struct fixture *f, struct state common)
{
    const struct stamp last = store_last_stamp(f->store);
    uint8_t encoded[ANCESTRY_BYTES];
    uint64_t lsn;
    ancestry_fork(&common.ancestry, common.offset, CLONE_TIMELINE);
    struct write write = {WRITE_PUT, ancestry_object(),
                          .value = ancestry_encode(&common.ancestry, encoded)};
    assert_int_equal(store_adopt_end(f->store, (struct stamp){common.offset, NODE}), OK);
    assert_int_equal(store_commit(f->store, &(struct write_set){&write, 1}, last, true, &lsn), OK);
    fixture_sync(f);
    return state_of(f);
}

static void a_transfer_to_an_equal_stamp_ends_the_timeline(void **unused)
{
    struct fixture f;
    struct ancestry_cache cache = {0};
    (void)unused;
    fixture_new(&f, NULL);
    const struct state common = change(&f, "a"), own = change(&f, "b");
    assert_true(ancestry_refresh(&cache, f.store));
    assert_false(ancestry_refresh(&cache, f.store));
    const struct state adopted = adopt_record_of_clone(&f, common);
    assert_int_equal(adopted.offset, own.offset);
    assert_true(ancestry_refresh(&cache, f.store));
    assert_int_equal(cache.ancestry.timelines[0].id, CLONE_TIMELINE);
    const struct state next = change(&f, "c");
    assert_int_equal(next.ancestry.timelines[0].parent, CLONE_TIMELINE);
    assert_int_equal(relate(own, next), TIMELINE_FORKED);
    fixture_free(&f);
}

static void the_repair_of_an_object_keeps_the_timeline(void **unused)
{
    struct fixture f;
    (void)unused;
    fixture_new(&f, NULL);
    change(&f, "a");
    assert_int_equal(store_adopt_end(f.store, store_last_stamp(f.store)), OK);
    assert_int_equal(change(&f, "b").ancestry.count, 1);
    fixture_free(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restart_begins_a_timeline_with_its_first_change),
        cmocka_unit_test(a_restored_image_forks),
        cmocka_unit_test(records_of_an_older_release_are_on_no_timeline),
        cmocka_unit_test(a_failed_commit_begins_no_timeline),
        cmocka_unit_test(a_transfer_to_an_equal_stamp_ends_the_timeline),
        cmocka_unit_test(the_repair_of_an_object_keeps_the_timeline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
