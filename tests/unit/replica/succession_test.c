/* SPDX-License-Identifier: MIT
 *
 * succession_test.c: which history goes on after a failover, an old disk image or an old registry.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/replica/succession.h"

static const struct view both = {.number = 2, .primary = 1, .count = 2, .members = {1, 2}};
static const struct view only_1 = {.number = 3, .primary = 1, .count = 1, .members = {1}};
static const struct view only_2 = {.number = 3, .primary = 2, .count = 1, .members = {2}};

/* Node 1 is judged, and node 2 has answered. */
struct scene {
    struct lineage own, *other;
    struct succession s;
    struct view next;
};

static void append(struct lineage *l, uint64_t time)
{
    l->changed = true;
    lineage_recorded(l, &(struct store_record){.stamp = {time, 1}});
    lineage_follow(l, &l->view);
    l->ancestry_at = l->last;
}

/* The next record is the first of a new primary. */
static void begin_timeline(struct lineage *l, uint64_t id)
{
    ancestry_fork(&l->ancestry, l->last.time, id);
}

static void commit(struct lineage *l, uint64_t time)
{
    append(l, time);
    lineage_confirm(l, l->last);
}

/* As lineage_load leaves it. */
static void restart(struct lineage *l)
{
    INVARIANT(l && l->tenure_count > 0);
    l->current = l->changed = false;
    l->start = l->tenures[l->tenure_count - 1].end;
    l->gaps[l->gap_count++] = (struct log_gap){l->last, STAMP_MAX};
}

static int set_up(void **state)
{
    struct scene *t = *state = zalloc(sizeof *t);
    t->s.self = t->s.count = 1;
    t->s.own = &t->own;
    t->s.view = only_2;
    t->s.writable = true;
    t->s.peers[0].node = 2;
    t->other = &t->s.peers[0].lineage;
    lineage_follow(&t->own, &both);
    commit(&t->own, 10);
    *t->other = t->own;
    return 0;
}

static int tear_down(void **state)
{
    free(*state);
    return 0;
}

static enum succession_verdict superseded(struct scene *t)
{
    return succession_superseded(&t->s, &t->next);
}

static void failover_drops_an_unacknowledged_tail(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    restart(&t->own);
    lineage_follow(t->other, &only_2);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
    restart(t->other);
    assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
    t->s.view.lapse = 3; /* it was a rescue */
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
    t->s.count = 0;
    assert_int_equal(superseded(t), SUCCESSION_WAIT);
}

static void lagging_replica_is_redundant_after_a_power_cut(void **state)
{
    struct scene *t = *state;
    append(t->other, 11);
    restart(&t->own);
    restart(t->other);
    lineage_follow(t->other, &only_2);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
}

static void image_of_the_same_view_erases_nothing(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    restart(t->other);
    lineage_follow(t->other, &only_2);
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE); /* a power cut looks the same */
    t->s.writable = false;
    assert_int_equal(superseded(t), SUCCESSION_NEW_VIEW);
    assert_true(t->next.number == 4 && t->next.primary == 1 && t->next.lapse == 0);
    t->s.writable = true;
    lineage_confirm(&t->own, t->own.last);
    assert_int_equal(superseded(t), SUCCESSION_NEW_VIEW);
    assert_int_equal(t->next.lapse, 4);
    t->s.view.lapse = 3;
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
    t->s.view.lapse = 0;
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

/* SU7 */
static void tail_that_a_failover_has_dropped_stays_dropped(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    lineage_follow(t->other, &only_2);
    restart(t->other);
    t->s.writable = false;
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

/* SU6 */
static void takeover_waits_for_the_disk(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    restart(t->other);
    lineage_follow(t->other, &only_2);
    t->s.writable = false;
    t->s.unsynced = true;
    assert_int_equal(superseded(t), SUCCESSION_WAIT);
}

/* SU5 */
static void fenced_replica_takes_over_only_for_a_committed_record(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    restart(t->other);
    lineage_follow(t->other, &only_2);
    t->s.writable = false;
    t->s.fenced = true;
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
    lineage_confirm(&t->own, t->own.last);
    assert_int_equal(superseded(t), SUCCESSION_NEW_VIEW);
}

static void backup_that_restarted_later_is_not_waited_for(void **state)
{
    struct scene *t = *state;
    t->s.view = (struct view){.number = 3, .primary = 2, .count = 2, .members = {2, 3}};
    t->s.writable = false;
    t->own = (struct lineage){.last = {5, 1}, .changed = true}; /* of release 0.3 */
    restart(t->other);
    lineage_follow(t->other, &t->s.view);
    commit(t->other, 20);
    t->other->changed = false; /* that was a session */
    t->s.peers[t->s.count++] = (struct succession_peer){3, *t->other};
    restart(&t->s.peers[1].lineage);
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

static void equal_views_of_two_histories_prove_nothing(void **state)
{
    struct scene *t = *state;
    t->s.view = (struct view){.number = 3, .primary = 2, .count = 2, .members = {1, 2}};
    lineage_follow(&t->own, &t->s.view);
    commit(&t->own, 15);
    restart(t->other);
    lineage_follow(t->other, &t->s.view);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

static void forgotten_history_proves_nothing(void **state)
{
    struct scene *t = *state;
    for (uint32_t i = 0; i < LINEAGE_TENURES; i++) {
        assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
        t->s.view.number++;
        lineage_follow(t->other, &t->s.view);
        commit(t->other, 20 + i);
    }
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
    *t->other = (struct lineage){.current = false}; /* of release 0.3 */
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

static void old_registry_is_corrected(void **state)
{
    struct scene *t = *state;
    lineage_follow(&t->own, &only_1);
    commit(&t->own, 15);
    restart(t->other);
    assert_false(lineage_is_ahead(&t->own, &only_1));
    t->s.view = both;
    assert_int_equal(succession_ahead(&t->s, &t->next), SUCCESSION_NEW_VIEW);
    assert_true(view_equal(&t->next, &only_1));
    t->s.view = only_2;
    lineage_follow(t->other, &only_2);
    assert_int_equal(succession_ahead(&t->s, &t->next), SUCCESSION_NEW_VIEW);
    assert_true(t->next.number == 4 && t->next.primary == 1);
    commit(t->other, 20);
    assert_int_equal(succession_ahead(&t->s, &t->next), SUCCESSION_NEW_VIEW);
    assert_true(t->next.number == 4 && !view_has(&t->next, 1));
}

static void gaps_decide_without_views(void **state)
{
    struct scene *t = *state;
    restart(t->other);
    append(t->other, 20);
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_REDUNDANT);
    assert_false(succession_is_outvoted(&t->s));
    append(&t->own, 15);
    assert_true(succession_is_outvoted(&t->s));
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_PRESERVE);
    append(&t->own, 25);
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_PRESERVE);
}

static void replayed_records_hide_no_gap(void **state)
{
    struct scene *t = *state;
    restart(t->other);
    for (uint64_t time = 11; time < 12 + LINEAGE_GAPS; time++)
        lineage_replayed(t->other, &(struct store_record){.stamp = {time, 1}});
    append(t->other, 90);
    append(&t->own, 15);
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_REDUNDANT);
    append(&t->own, 50);
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_PRESERVE);
    assert_int_equal(t->other->gap_count, 2);
}

static void diverged_replica_is_preserved(void **state)
{
    struct scene *t = *state;
    append(t->other, 20);
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_REDUNDANT);
    t->own.diverged = true;
    assert_int_equal(succession_without_views(&t->s), SUCCESSION_PRESERVE);
}

/* --- with timelines --- */

static int set_up_timelines(void **state)
{
    set_up(state);
    struct scene *t = *state;
    ancestry_fork(&t->own.ancestry, 0, 100);
    *t->other = t->own;
    return 0;
}

static void failover_forks_and_loses_nothing(void **state)
{
    struct scene *t = *state;
    append(&t->own, 11);
    restart(&t->own);
    lineage_follow(t->other, &only_2);
    begin_timeline(t->other, 101);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
    t->s.view.lapse = 3;
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

/* The other replica has got a state transfer since, and remembers no tenure. */
static void ancestor_is_redundant_without_a_common_view(void **state)
{
    struct scene *t = *state;
    const struct ancestry ancestry = t->other->ancestry;
    lineage_clear(t->other, (struct stamp){15, 1});
    t->other->ancestry = ancestry;
    lineage_follow(t->other, &only_2);
    begin_timeline(t->other, 101);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_REDUNDANT);
    t->other->ancestry_at = STAMP_ZERO; /* it was not read again */
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

/* Both branches have had the same view, and the gap that showed the fork has been forgotten. */
static void later_stamp_of_another_branch_proves_nothing(void **state)
{
    struct scene *t = *state;
    t->s.view = (struct view){.number = 3, .primary = 2, .count = 2, .members = {1, 2}};
    lineage_follow(&t->own, &t->s.view);
    begin_timeline(&t->own, 101);
    commit(&t->own, 15);
    lineage_follow(t->other, &t->s.view);
    begin_timeline(t->other, 102);
    commit(t->other, 20);
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
    t->own.committed = (struct stamp){10, 1};
    t->other->current = false;
    assert_int_equal(superseded(t), SUCCESSION_PRESERVE);
}

static void encoding_has_the_newest_timelines_that_fit(void **state)
{
    struct scene *t = *state;
    uint8_t bytes[LINEAGE_BYTES];
    struct view view = both;
    for (uint32_t i = 0; i < ANCESTRY_MAX; i++) {
        view.number++;
        lineage_follow(&t->own, &view);
        begin_timeline(&t->own, 200 + i);
        commit(&t->own, 20 + i);
    }
    assert_true(lineage_decode(lineage_encode(&t->own, bytes), t->other));
    assert_in_range(t->other->ancestry.count, 30, ANCESTRY_MAX - 1);
    assert_int_equal(t->other->ancestry.timelines[0].id, 200 + ANCESTRY_MAX - 1);
    t->own.ancestry.count = 0;
    struct bytes of_0_5 = lineage_encode(&t->own, bytes);
    of_0_5.len--;
    assert_true(lineage_decode(of_0_5, t->other));
    assert_true(t->other->tenure_count == LINEAGE_TENURES && !t->other->ancestry.count);
}

#define TIMELINE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_timelines, tear_down)
#define TEST(name)          cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(failover_drops_an_unacknowledged_tail),
        TEST(lagging_replica_is_redundant_after_a_power_cut),
        TEST(image_of_the_same_view_erases_nothing),
        TEST(fenced_replica_takes_over_only_for_a_committed_record),
        TEST(tail_that_a_failover_has_dropped_stays_dropped),
        TEST(takeover_waits_for_the_disk),
        TEST(backup_that_restarted_later_is_not_waited_for),
        TEST(equal_views_of_two_histories_prove_nothing),
        TEST(forgotten_history_proves_nothing),
        TEST(old_registry_is_corrected),
        TEST(gaps_decide_without_views),
        TEST(replayed_records_hide_no_gap),
        TEST(diverged_replica_is_preserved),
        TIMELINE_TEST(failover_forks_and_loses_nothing),
        TIMELINE_TEST(ancestor_is_redundant_without_a_common_view),
        TIMELINE_TEST(later_stamp_of_another_branch_proves_nothing),
        TIMELINE_TEST(encoding_has_the_newest_timelines_that_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
