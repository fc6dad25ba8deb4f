/* SPDX-License-Identifier: MIT
 *
 * fence_test.c: a replica whose node was cloned (core/replica/primary_backup/fence.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/primary_backup/fence.h"
#include "manager.h"

#define ALL       (1u << SELF | 1u << 2 | 1u << 3)
#define HEARTBEAT (FAILOVER / 10)

/* The replica is alone in its view, and the primary. */
static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    m.has_clone = true;
    manager_restart(&m);
    manager_pass(&m, 2 * FAILOVER);
    assert_int_equal(primary_role(m.manager), ROLE_PRIMARY);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

/* Node 2 is the primary, and silent unless the test speaks for it. */
static void become_backup(struct manager *m)
{
    manager_incarnation(m, FENCE_NONE);
    manager_view(m, m->view.number + 1, 2, ALL);
}

static bool takes_over(struct manager *m)
{
    uint64_t number = m->view.number;
    manager_pass(m, 10 * FAILOVER); /* longer than it would wait after a restart */
    return m->view.number > number && m->view.primary == SELF;
}

/* Returns the life that the replica answers with. */
static uint64_t hear_primary(struct manager *m, uint64_t life, struct stamp last)
{
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_HEARTBEAT,
                                   .heartbeat.sent_ns = 1,
                                   .heartbeat.view = m->view,
                                   .heartbeat.incarnation = life,
                                   .heartbeat.last = last});
    const struct message *heard = manager_got(m, 2, MESSAGE_HEARD);
    assert_non_null(heard);
    return heard->position.incarnation;
}

/* M7. The clone may have replaced it within one view. */
static void fenced_backup_waits_until_it_has_caught_up(void **state)
{
    struct manager *m = *state;
    struct stamp last = store_last_stamp(m->store);
    become_backup(m);
    manager_incarnation(m, FENCE_CLONE);
    manager_incarnation(m, FENCE_NONE);
    assert_false(takes_over(m));
    uint64_t life = hear_primary(m, 0, last); /* sent before the clone started */
    assert_false(takes_over(m));
    hear_primary(m, life, (struct stamp){last.time + 1, 2});
    assert_false(takes_over(m));
    hear_primary(m, life, last);
    assert_true(takes_over(m));
}

static void fenced_backup_takes_over_with_a_member(void **state)
{
    struct manager *m = *state;
    become_backup(m);
    manager_incarnation(m, FENCE_CLONE);
    assert_false(takes_over(m));
    manager_give(m, 3,
                 &(struct message){.kind = MESSAGE_FLUSHED,
                                   .flush.gapless = true,
                                   .flush.last = store_last_stamp(m->store)});
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->view.primary, SELF);
    assert_int_equal(m->view.count, 2);
    assert_int_equal(m->view.lapse, 0);
}

/* FC4 */
static void restart_does_not_lift_the_fence(void **state)
{
    struct manager *m = *state;
    struct stamp last = store_last_stamp(m->store);
    become_backup(m);
    m->guard.disk_refuses = true;
    manager_incarnation(m, FENCE_CLONE);
    m->guard.disk_refuses = false;
    manager_pass(m, HEARTBEAT);
    manager_restart(m);
    manager_incarnation(m, FENCE_NONE);
    assert_false(takes_over(m));
    hear_primary(m, hear_primary(m, 0, last), last);
    manager_pass(m, HEARTBEAT);
    assert_false(m->guard.face.fenced);
}

/* FC4: the clone has formed no view, so it has acknowledged nothing. */
static void primary_restarts_without_the_fence(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_NONE);
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER);
    manager_restart(m);
    manager_incarnation(m, FENCE_NONE);
    assert_true(takes_over(m));
}

/* FC4 */
static void primary_keeps_the_fence_until_it_has_read_the_view(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_NONE);
    m->away = true;
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
    m->away = false;
    manager_pass(m, FAILOVER);
    assert_int_equal(m->guard.face.fenced, FENCE_NONE);
}

/* FC1 */
static void late_watch_lets_no_proposal_through(void **state)
{
    struct manager *m = *state;
    become_backup(m);
    m->node_revision++;
    assert_false(takes_over(m));
    assert_int_equal(m->proposed.primary, SELF);
    manager_incarnation(m, FENCE_CLONE);
    assert_false(takes_over(m));
}

static void own_incarnations_fence_nothing(void **state)
{
    struct manager *m = *state;
    become_backup(m);
    manager_incarnation(m, FENCE_NONE);
    assert_true(takes_over(m));
}

/* M7 */
static void fenced_replicas_form_no_view_together(void **state)
{
    struct manager *m = *state;
    become_backup(m);
    manager_incarnation(m, FENCE_OLD_HOME);
    assert_false(takes_over(m));
    const struct message flushed = {
        .kind = MESSAGE_FLUSHED,
        .flush = {
            .gapless = true, .forgot = true, .fenced = true, .last = store_last_stamp(m->store)}};
    for (uint32_t node = 2; node <= 3; node++)
        manager_give(m, node, &(struct message){.kind = flushed.kind, .flush = flushed.flush});
    assert_false(takes_over(m));
}

/* GN3. The other member may have been down during its first turn. */
static void fenced_candidate_keeps_yielding_to_a_longer_log(void **state)
{
    struct manager *m = *state;
    const struct stamp longer = {store_last_stamp(m->store).time + 1, 2};
    become_backup(m);
    manager_incarnation(m, FENCE_OLD_HOME);
    for (uint32_t turn = 0; turn < 2; turn++) {
        assert_false(takes_over(m));
        assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
        manager_give(m, 3, &(struct message){.kind = MESSAGE_FLUSHED, .flush.last = longer});
        assert_int_equal(primary_role(m->manager), ROLE_BACKUP);
    }
}

/* Restarts as the primary of three. Node 2 has restarted too, and node 3 is silent. */
static void restart_among_unmet_members(struct manager *m)
{
    manager_view(m, m->view.number + 1, SELF, ALL);
    m->guard.face.standing.unverified = true;
    manager_restart(m);
    manager_pass(m, HEARTBEAT);
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_FLUSHED,
                                   .flush.gapless = true,
                                   .flush.last = store_last_stamp(m->store)});
    const uint64_t number = m->view.number;
    manager_pass(m, FENCE_MEETING_NS / 2);
    assert_int_equal(m->view.number, number);
}

/* FC5 */
static void restarted_replica_waits_for_the_registry_members(void **state)
{
    struct manager *m = *state;
    restart_among_unmet_members(m);
    m->guard.face.standing.unverified = false;
    manager_incarnation(m, FENCE_NONE);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->view.count, 2);
}

/* FC5, then M8 */
static void late_news_of_a_restored_member_still_counts(void **state)
{
    struct manager *m = *state;
    restart_among_unmet_members(m);
    m->guard.face.standing.unverified = false;
    m->guard.face.standing.doubts_views = true;
    manager_incarnation(m, FENCE_NONE);
    assert_false(takes_over(m));
}

/* M8. Only node 3 has seen the restored home. Its longer log may be of a later view. */
static void doubt_of_another_member_counts(void **state)
{
    struct manager *m = *state;
    struct stamp longer = store_last_stamp(m->store);
    longer.time++;
    restart_among_unmet_members(m);
    manager_give(m, 3,
                 &(struct message){.kind = MESSAGE_FLUSH,
                                   .flush = {.last = longer, .forgot = true, .doubts = true}});
    assert_false(takes_over(m));
}

/* M8 */
static void member_without_a_store_is_not_awaited(void **state)
{
    struct manager *m = *state;
    restart_among_unmet_members(m);
    m->guard.face.standing = (struct rm_standing){.compared = true, .doubts_views = true};
    manager_incarnation(m, FENCE_NONE);
    manager_give(m, 3, &(struct message){.kind = MESSAGE_FLUSHED, .err = ERR_NOENT});
    assert_false(takes_over(m));
    m->guard.face.standing.doubts_views = false;
    manager_incarnation(m, FENCE_NONE);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->view.count, 2);
}

static void silent_member_is_awaited_after_a_doubt(void **state)
{
    struct manager *m = *state;
    restart_among_unmet_members(m);
    m->guard.face.standing = (struct rm_standing){.compared = true, .doubts_views = true};
    manager_incarnation(m, FENCE_NONE);
    m->guard.face.standing.doubts_views = false;
    manager_incarnation(m, FENCE_NONE);
    assert_false(takes_over(m));
}

/* FC5. A restored member that it has not met may have made an old registry current. */
static void restarted_replica_waits_for_a_majority_of_the_registry(void **state)
{
    struct manager *m = *state;
    m->guard.face.standing.lacks_majority = true;
    restart_among_unmet_members(m);
    assert_false(takes_over(m));
    m->guard.face.standing.lacks_majority = false;
    manager_incarnation(m, FENCE_NONE);
    const uint64_t number = m->view.number;
    manager_pass(m, FENCE_MEETING_NS / 2); /* the member that it has met may correct the view */
    assert_int_equal(m->view.number, number);
    assert_true(takes_over(m));
}

static void silent_registry_members_delay_a_restart_only_for_a_while(void **state)
{
    struct manager *m = *state;
    restart_among_unmet_members(m);
    assert_true(takes_over(m));
}

static void current_backup_does_not_wait_for_the_registry_members(void **state)
{
    struct manager *m = *state;
    m->guard.face.standing.unverified = true;
    become_backup(m);
    hear_primary(m, 0, store_last_stamp(m->store));
    manager_pass(m, 2 * FAILOVER);
    assert_int_equal(m->view.primary, SELF);
}

static void primary_serves_until_the_clone_has_a_view(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_NONE);
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF);
    assert_false(takes_over(m));
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
}

static void deposed_primary_is_still_fenced(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_NONE);
    manager_incarnation(m, FENCE_CLONE);
    become_backup(m);
    assert_false(takes_over(m));
}

/* The view may come from a backup, before the watch reports the clone. */
static void primary_does_not_serve_in_the_view_of_its_clone(void **state)
{
    struct manager *m = *state;
    manager_view(m, m->view.number + 1, SELF, ALL);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
}

/* Returns the next view, which has this node as its primary. */
static struct view next_view_is_ours(struct manager *m)
{
    become_backup(m);
    m->view.number++;
    m->view.primary = SELF;
    return m->view;
}

/* FC3 */
static void backup_does_not_serve_in_the_view_of_its_clone(void **state)
{
    struct manager *m = *state;
    manager_give(m, 3,
                 &(struct message){.kind = MESSAGE_MOVED, .moved.view = next_view_is_ours(m)});
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
}

/* FC3. The registry does not order the changes of two watches. */
static void appointed_primary_steps_down_when_it_is_fenced(void **state)
{
    struct manager *m = *state;
    become_backup(m);
    manager_view(m, m->view.number + 1, SELF, ALL);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    manager_incarnation(m, FENCE_CLONE);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
    assert_false(takes_over(m));
}

static void handover_needs_no_second_view(void **state)
{
    struct manager *m = *state;
    manager_give(
        m, 2, &(struct message){.kind = MESSAGE_TAKE_OVER, .take_over.view = next_view_is_ours(m)});
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    become_backup(m);
    manager_view(m, m->view.number + 1, SELF, ALL);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int fence_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(fenced_backup_waits_until_it_has_caught_up),
        TEST(fenced_backup_takes_over_with_a_member),
        TEST(restart_does_not_lift_the_fence),
        TEST(primary_restarts_without_the_fence),
        TEST(primary_keeps_the_fence_until_it_has_read_the_view),
        TEST(late_watch_lets_no_proposal_through),
        TEST(own_incarnations_fence_nothing),
        TEST(fenced_replicas_form_no_view_together),
        TEST(fenced_candidate_keeps_yielding_to_a_longer_log),
        TEST(restarted_replica_waits_for_the_registry_members),
        TEST(late_news_of_a_restored_member_still_counts),
        TEST(doubt_of_another_member_counts),
        TEST(restarted_replica_waits_for_a_majority_of_the_registry),
        TEST(member_without_a_store_is_not_awaited),
        TEST(silent_member_is_awaited_after_a_doubt),
        TEST(silent_registry_members_delay_a_restart_only_for_a_while),
        TEST(current_backup_does_not_wait_for_the_registry_members),
        TEST(primary_serves_until_the_clone_has_a_view),
        TEST(deposed_primary_is_still_fenced),
        TEST(backup_does_not_serve_in_the_view_of_its_clone),
        TEST(appointed_primary_steps_down_when_it_is_fenced),
        TEST(handover_needs_no_second_view),
        TEST(primary_does_not_serve_in_the_view_of_its_clone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
