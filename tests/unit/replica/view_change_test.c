/* SPDX-License-Identifier: MIT
 *
 * view_change_test.c: what a change of the primary must not lose: acknowledged records, the leases
 * of earlier terms, and the ability to form the next view.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/primary_backup/state.h"
#include "manager.h"

#define BOTH      (1u << SELF | 1u << 2)
#define HEARTBEAT (FAILOVER / 10)

/* The replica is the primary, and node 2 its backup. */
static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    m.alive[2] = m.takes[2] = true;
    m.has[2] = store_last_stamp(m.store);
    manager_view(&m, m.view.number + 1, SELF, BOTH);
    manager_pass(&m, FAILOVER);
    manager_forget(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static struct asked make_directory(void)
{
    return (struct asked){
        .serial = 1,
        .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = bytes_from("d"), .mode = 0755}};
}

/* A record of another primary, so many nanoseconds after the last one here. */
static struct stamp foreign_stamp(const struct manager *m, int64_t ns)
{
    return (struct stamp){store_last_stamp(m->store).time + (uint64_t)ns, 3};
}

static void note_result(void *ctx, enum err err)
{
    *(enum err *)ctx = err;
}

static void note_stopped(void *ctx)
{
    *(bool *)ctx = true;
}

/* --- records --- */

/* PG1 of progress.h */
static void diverged_member_acknowledges_nothing(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    struct message reply;
    m->away = true;
    manager_pass(m, 2 * HEARTBEAT);
    m->has[2] = foreign_stamp(m, 60 * (int64_t)FAILOVER);
    manager_pass(m, HEARTBEAT);
    manager_ask(m, &change);
    manager_pass(m, FAILOVER);
    assert_false(manager_reply(m, &change, &reply));
    m->away = false;
    manager_pass(m, FAILOVER);
    assert_false(view_has(&m->view, 2));
    assert_int_equal(manager_do(m, &change, NULL), OK);
}

static uint64_t hear_primary(struct manager *m, uint64_t life, struct stamp last)
{
    manager_give(
        m, 2,
        &(struct message){
            .kind = MESSAGE_HEARTBEAT,
            .heartbeat = {.sent_ns = 1, .view = m->view, .incarnation = life, .last = last}});
    manager_pass(m, HEARTBEAT);
    return manager_got(m, 2, MESSAGE_HEARD)->position.incarnation;
}

static void become_fenced_backup(struct manager *m)
{
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, HEARTBEAT); /* it reads the view */
}

/* FC12. The clone has formed the next view, but the watch has not shown that yet. */
static void deposed_primary_ends_no_fence(void **state)
{
    struct manager *m = *state;
    struct message heartbeat = {.kind = MESSAGE_HEARTBEAT, .heartbeat.sent_ns = 1};
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    m->away = true;
    manager_incarnation(m, FENCE_CLONE);
    heartbeat.heartbeat.view = m->view;
    heartbeat.heartbeat.last = store_last_stamp(m->store);
    for (int round = 0; round < 3; round++) {
        const struct message *heard = manager_got(m, 2, MESSAGE_HEARD);
        heartbeat.heartbeat.incarnation = heard ? heard->position.incarnation : 0;
        manager_give(m, 2, &heartbeat);
        manager_pass(m, HEARTBEAT);
    }
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
    assert_null(manager_got(m, 2, MESSAGE_HEARD)); /* nor does it get a lease */
}

/* M3 of durability.c */
static void later_timestamp_ends_no_fence(void **state)
{
    struct manager *m = *state;
    become_fenced_backup(m);
    const uint64_t life = hear_primary(m, 0, STAMP_ZERO);
    hear_primary(m, life, foreign_stamp(m, -1));
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
    hear_primary(m, life, store_last_stamp(m->store));
    assert_int_equal(m->guard.face.fenced, FENCE_NONE);
}

/* FC9 */
static void fenced_member_gives_no_records_of_an_earlier_term(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    const struct stamp before = store_last_stamp(m->store);
    assert_int_equal(manager_do(m, &change, NULL), OK);
    become_fenced_backup(m);
    hear_primary(m, hear_primary(m, 0, before), before);
    manager_forget(m);
    manager_give(m, 2, &(struct message){.kind = MESSAGE_FLUSH, .flush.last = before});
    assert_null(manager_got(m, 2, MESSAGE_RECORD));
    assert_int_equal(manager_got(m, 2, MESSAGE_FLUSHED)->err, ERR_FORKED);
}

/* FC9 */
static void fenced_member_gives_no_records_within_a_lease(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    struct message flush = {.kind = MESSAGE_FLUSH,
                            .flush = {.forgot = true, .last = store_last_stamp(m->store)}};
    assert_int_equal(manager_do(m, &change, NULL), OK);
    become_fenced_backup(m);
    manager_forget(m);
    manager_give(m, 2, &flush);
    assert_null(manager_got(m, 2, MESSAGE_RECORD));
    assert_null(manager_got(m, 2, MESSAGE_FLUSHED));
}

/* It was the primary and wrote a record. Node 2 leads now, and has not said whether it has that. */
static struct message depose_after_a_record(struct manager *m)
{
    const struct asked change = make_directory();
    const struct message flush = {.kind = MESSAGE_FLUSH, .flush.last = store_last_stamp(m->store)};
    assert_int_equal(manager_do(m, &change, NULL), OK);
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_pass(m, HEARTBEAT);
    manager_forget(m);
    return flush;
}

/* FC14 */
static void member_gives_records_only_if_the_primary_has_them(void **state)
{
    struct manager *m = *state;
    struct message flush = depose_after_a_record(m);
    manager_give(m, 2, &flush);
    assert_null(manager_got(m, 2, MESSAGE_RECORD));
    assert_int_equal(manager_got(m, 2, MESSAGE_FLUSHED)->err, ERR_FORKED);
    hear_primary(m, 0, store_last_stamp(m->store));
    manager_give(m, 2, &flush);
    assert_non_null(manager_got(m, 2, MESSAGE_RECORD));
}

/* FC14 */
static void forgetful_candidate_gets_unconfirmed_records_after_the_leases(void **state)
{
    struct manager *m = *state;
    struct message flush = depose_after_a_record(m);
    flush.flush.forgot = true;
    m->away = true; /* or it would form the next view itself */
    uint64_t waited = 0;
    for (; !manager_got(m, 2, MESSAGE_RECORD) && waited < 9 * FAILOVER; waited += HEARTBEAT) {
        manager_pass(m, HEARTBEAT);
        manager_give(m, 2, &flush);
    }
    assert_in_range(waited, FAILOVER / 2, 5 * FAILOVER);
}

/* FC9. Its clone was the primary, and has granted leases without the last record. */
static void fenced_candidate_commits_its_records_after_the_leases(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    struct message flushed = {.kind = MESSAGE_FLUSHED,
                              .flush = {.gapless = true, .last = store_last_stamp(m->store)}};
    m->alive[2] = false;
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT);
    m->has_clone = true;
    manager_incarnation(m, FENCE_CLONE);
    manager_view(m, m->view.number + 1, SELF, BOTH);
    manager_give(m, 2, &flushed);
    manager_pass(m, 2 * HEARTBEAT);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
    manager_pass(m, FAILOVER / 2);
    manager_give(m, 2, &flushed);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
}

static void answer_flush(struct manager *m, uint64_t life)
{
    manager_give(
        m, 3,
        &(struct message){
            .kind = MESSAGE_FLUSHED,
            .version = WIRE_CURRENT,
            .flush = {.gapless = true, .incarnation = life, .last = store_last_stamp(m->store)}});
}

/* M9 of durability.c */
static void fenced_candidate_asks_the_members_again(void **state)
{
    struct manager *m = *state;
    const uint64_t number = m->view.number + 1;
    m->alive[2] = false;
    m->away = true;
    manager_view(m, number, 2, BOTH | 1u << 3);
    manager_pass(m, FAILOVER * 3 / 4);
    const uint64_t life = manager_got(m, 3, MESSAGE_FLUSH)->flush.incarnation;
    answer_flush(m, life);
    manager_incarnation(m, FENCE_CLONE);
    answer_flush(m, life); /* it was on its way */
    m->away = false;
    manager_pass(m, FAILOVER * 3 / 4);
    assert_int_equal(m->view.number, number);
    answer_flush(m, manager_got(m, 3, MESSAGE_FLUSH)->flush.incarnation);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->view.primary, SELF);
}

static void fenced_backup_waits_out_the_lease_of_its_clone(void **state)
{
    struct manager *m = *state;
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_pass(m, FAILOVER * 2 / 5);
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER * 2 / 5);
    assert_int_equal(primary_role(m->manager), ROLE_BACKUP);
}

static void fenced_candidate_waits_out_the_lease_of_its_clone(void **state)
{
    struct manager *m = *state;
    const uint64_t number = m->view.number + 1;
    m->alive[2] = false;
    m->away = true;
    manager_view(m, number, 2, BOTH | 1u << 3);
    manager_pass(m, FAILOVER * 3 / 4);
    manager_incarnation(m, FENCE_CLONE);
    m->away = false;
    manager_pass(m, 2 * HEARTBEAT);
    answer_flush(m, manager_got(m, 3, MESSAGE_FLUSH)->flush.incarnation);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->view.number, number);
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->view.primary, SELF);
}

/* FC11 */
static void equal_view_of_a_clone_is_not_its_own(void **state)
{
    struct manager *m = *state;
    m->holds = m->has_clone = true;
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->proposed.number, m->view.number + 1);
    manager_view(m, m->proposed.number, SELF, 1u << SELF);
    assert_int_not_equal(primary_role(m->manager), ROLE_PRIMARY);
}

/* FC11. Here the replica is the clone, and the original's proposal was late. */
static void candidate_leads_no_view_of_another_process(void **state)
{
    struct manager *m = *state;
    struct message flushed = {.kind = MESSAGE_FLUSHED,
                              .flush = {.gapless = true, .last = store_last_stamp(m->store)}};
    m->holds = m->has_clone = true;
    manager_restart(m);
    manager_pass(m, HEARTBEAT);
    manager_give(m, 2, &flushed);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->proposed.number, m->view.number + 1);
    manager_view(m, m->proposed.number, SELF, BOTH);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
}

/* FC11 */
static void equal_view_from_a_member_awaits_the_registry(void **state)
{
    struct manager *m = *state;
    struct rm_status status;
    m->holds = true;
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->proposed.number, m->view.number + 1);
    manager_give(m, 2, &(struct message){.kind = MESSAGE_MOVED, .moved.view = m->proposed});
    rm_status(m->manager, &status);
    assert_int_equal(status.view.number, m->view.number);
    manager_view(m, m->proposed.number, SELF, 1u << SELF);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
}

/* I6 of clients/session.c */
static void failure_waits_for_a_record_of_its_term(void **state)
{
    struct manager *m = *state;
    const struct asked commit = {.serial = 1, .op = {.code = FS_COMMIT, .txn = 7}};
    struct message reply;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_view(m, m->view.number + 1, SELF, BOTH);
    manager_pass(m, 2 * FAILOVER);
    const struct stamp began = store_last_stamp(m->store);
    m->takes[2] = false;
    manager_ask(m, &commit);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &commit, &reply));
    m->takes[2] = true;
    assert_int_equal(manager_do(m, &commit, NULL), ERR_SNAPSHOT_GONE);
    assert_true(stamp_compare(began, m->has[2]) < 0);
}

/* FC10 */
static void proposal_from_before_a_fence_does_not_end_it(void **state)
{
    struct manager *m = *state;
    m->holds = true;
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->proposed.number, m->view.number + 1);
    manager_incarnation(m, FENCE_CLONE);
    manager_view(m, m->proposed.number, SELF, 1u << SELF); /* it was accepted long ago */
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
}

/* The primary proposes a view of itself alone, gets no answer, and ends its term. */
static void resign_with_a_proposal(struct manager *m)
{
    m->holds = true;
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->proposed.number, m->view.number + 1);
    assert_int_equal(m->proposed.count, 1);
    resign(primary_of(m->manager));
    manager_pass(m, HEARTBEAT);
    assert_int_equal(primary_role(m->manager), ROLE_BACKUP);
}

/* FC15 */
static void exemption_lasts_as_long_as_the_proposal(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER);
    resign_with_a_proposal(m);
    assert_int_equal(m->guard.face.fenced, FENCE_NONE);
    manager_view(m, m->proposed.number, SELF, 1u << SELF);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
}

/* FC15 */
static void exemption_ends_when_another_view_wins(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER);
    resign_with_a_proposal(m);
    manager_view(m, m->proposed.number, 2, BOTH);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
}

/* FC6 */
static void exemption_ends_in_a_displaced_registry(void **state)
{
    struct manager *m = *state;
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, FAILOVER);
    resign_with_a_proposal(m);
    m->guard.face.standing.displaced = true;
    manager_incarnation(m, FENCE_NONE);
    manager_view(m, m->proposed.number, SELF, 1u << SELF);
    manager_pass(m, FAILOVER);
    assert_int_not_equal(primary_role(m->manager), ROLE_PRIMARY);
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
}

/* FC10 */
static void fenced_backup_drops_the_proposal_of_its_term(void **state)
{
    struct manager *m = *state;
    resign_with_a_proposal(m);
    manager_incarnation(m, FENCE_CLONE);
    m->holds = false;
    m->env->ops->timer_start(m->env, &m->change_timer, 1);
    manager_pass(m, 4 * FAILOVER);
    assert_int_equal(m->view.count, 2);
    assert_int_equal(m->guard.face.fenced, FENCE_CLONE);
}

static bool answers_a_read(struct manager *m, uint64_t serial)
{
    const struct asked read = {.serial = serial, .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
    struct message reply;
    manager_pass(m, FAILOVER / 2);
    manager_ask(m, &read);
    manager_pass(m, HEARTBEAT);
    return manager_reply(m, &read, &reply) && reply.err == OK;
}

/* L10 of primary.c */
static void primary_of_too_few_reads_only_with_the_registry(void **state)
{
    struct manager *m = *state;
    m->contract.least = 2;
    rm_follow(m->manager, &m->contract);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF);
    assert_true(answers_a_read(m, 1));
    m->away = true;
    assert_false(answers_a_read(m, 2));
    m->away = false;
    assert_true(answers_a_read(m, 2));
}

static bool has_committed_all(const struct manager *m)
{
    struct rm_status status;
    rm_status(m->manager, &status);
    return stamp_equal(status.committed, store_last_stamp(m->store));
}

/* CM3 of commit.c */
static void primary_of_too_few_commits_only_with_the_registry(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    m->contract.least = 2;
    rm_follow(m->manager, &m->contract);
    manager_pass(m, FAILOVER);
    m->takes[2] = false;
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT);
    m->away = true;
    manager_view(m, m->view.number + 1, SELF, 1U << SELF);
    manager_pass(m, FAILOVER);
    assert_false(has_committed_all(m));
    m->away = false;
    manager_pass(m, FAILOVER);
    assert_true(has_committed_all(m));
}

/* --- leases: HZ2 of clients/lease_horizon.h --- */

static void hand_over_waits_for_inherited_leases(void **state)
{
    struct manager *m = *state;
    enum err result = ERR_AGAIN;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_view(m, m->view.number + 1, SELF, BOTH);
    rm_hand_over(m->manager, 2, note_result, &result);
    manager_pass(m, FAILOVER * 2 / 5);
    assert_int_equal(m->view.primary, SELF);
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->view.primary, 2);
    assert_int_equal(result, OK);
    assert_true(manager_got(m, 2, MESSAGE_TAKE_OVER)->take_over.leases_ended);
}

static void overtaken_hand_over_ends_no_leases(void **state)
{
    struct manager *m = *state;
    enum err result = ERR_AGAIN;
    m->holds = true;
    rm_hand_over(m->manager, 2, note_result, &result);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(m->proposed.primary, 2);
    manager_view(m, m->view.number + 2, 3, BOTH | 1u << 3);
    manager_pass(m, HEARTBEAT);
    assert_null(manager_got(m, 3, MESSAGE_TAKE_OVER));
    assert_int_equal(result, ERR_TIMEOUT);
}

static void restarted_primary_resigns_with_its_earlier_leases(void **state)
{
    struct manager *m = *state;
    bool stopped = false;
    manager_restart(m);
    const uint64_t restarted = sim_now(m->sim);
    while (primary_role(m->manager) != ROLE_CANDIDATE)
        manager_pass(m, MS);
    rm_stop(m->manager, note_stopped, &stopped);
    while (!stopped)
        manager_pass(m, MS);
    const struct message *resignation = manager_got(m, 2, MESSAGE_RESIGN);
    assert_non_null(resignation);
    assert_true(sim_now(m->sim) + resignation->resign.leases_ns >= restarted + FAILOVER * 2 / 5);
}

static bool changes_at_once_after_take_over(struct manager *m, uint32_t version)
{
    const struct asked change = make_directory();
    struct message reply;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_view(m, m->view.number + 1, SELF, BOTH);
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_TAKE_OVER,
                                   .version = version,
                                   .take_over = {.view = m->view, .leases_ended = true}});
    manager_pass(m, HEARTBEAT / 2);
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT / 2);
    return manager_reply(m, &change, &reply);
}

static void successor_believes_that_the_leases_have_ended(void **state)
{
    assert_true(changes_at_once_after_take_over(*state, WIRE_CURRENT));
}

static void successor_does_not_believe_that_of_release_0_6(void **state)
{
    assert_false(changes_at_once_after_take_over(*state, 6));
}

/* FC13. This replica stood still, and the hand-over may have gone to its clone. */
static void successor_waits_for_the_leases_of_its_clone(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    struct message reply;
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_pass(m, 4 * HEARTBEAT);
    m->alive[2] = true;
    manager_view(m, m->view.number + 1, SELF, BOTH);
    manager_pass(m, HEARTBEAT / 2);
    manager_ask(m, &change);
    manager_pass(m, 3 * HEARTBEAT);
    assert_false(manager_reply(m, &change, &reply));
    manager_pass(m, 3 * HEARTBEAT);
    assert_true(manager_reply(m, &change, &reply) && reply.err == OK);
}

/* FC16. Its clone has answered the heartbeats, and the primary's resignation ends the wait. */
static void fenced_successor_waits_for_the_leases_of_its_primary(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    struct message reply;
    m->alive[2] = false;
    m->alive[3] = m->takes[3] = true;
    m->has[3] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, 2, BOTH | 1u << 3);
    manager_pass(m, 4 * HEARTBEAT);
    manager_incarnation(m, FENCE_CLONE);
    manager_pass(m, HEARTBEAT);
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_RESIGN,
                                   .version = WIRE_CURRENT,
                                   .resign = {.leases_ns = 4 * HEARTBEAT}});
    manager_pass(m, HEARTBEAT / 2);
    answer_flush(m, manager_got(m, 3, MESSAGE_FLUSH)->flush.incarnation);
    manager_pass(m, HEARTBEAT);
    assert_int_equal(primary_role(m->manager), ROLE_PRIMARY);
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &change, &reply));
    manager_pass(m, 4 * HEARTBEAT);
    assert_true(manager_reply(m, &change, &reply) && reply.err == OK);
}

/* --- the next view --- */

/* L5 of primary.c: it cannot take the records of the view's primary. */
static void fenced_candidate_yields_to_a_former_primary_with_more(void **state)
{
    struct manager *m = *state;
    become_fenced_backup(m);
    manager_pass(m, FAILOVER);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_FLUSHED,
                                   .flush = {.gapless = true, .last = foreign_stamp(m, 1)}});
    assert_int_equal(primary_role(m->manager), ROLE_BACKUP);
}

/* GN3 of generation.c. It waits for every member (M8), so only the former primary can go on. */
static void doubting_candidate_yields_although_it_is_current(void **state)
{
    struct manager *m = *state;
    m->alive[2] = false;
    manager_view(m, m->view.number + 1, 2, BOTH);
    manager_restart(m);
    manager_pass(m, HEARTBEAT);
    m->guard.face.standing.doubts_views = true;
    manager_incarnation(m, FENCE_NONE);
    const uint64_t incarnation = hear_primary(m, 0, store_last_stamp(m->store));
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_HEARTBEAT,
                                   .heartbeat = {.view = m->view,
                                                 .last = store_last_stamp(m->store),
                                                 .committed = store_last_stamp(m->store)}});
    assert_true(m->guard.lineage.current);
    manager_pass(m, 8 * FAILOVER);
    assert_int_equal(primary_role(m->manager), ROLE_CANDIDATE);
    manager_give(
        m, 2,
        &(struct message){
            .kind = MESSAGE_FLUSHED,
            .flush = {.gapless = true, .incarnation = incarnation, .last = foreign_stamp(m, 1)}});
    assert_int_equal(primary_role(m->manager), ROLE_BACKUP);
}

/* FC8 */
static void outdated_home_keeps_its_last_member(void **state)
{
    struct manager *m = *state;
    m->guard.face.standing.outdated = true;
    manager_incarnation(m, FENCE_CLONE);
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->view.count, 2);
    m->guard.face.standing.outdated = false;
    manager_incarnation(m, FENCE_NONE);
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->view.count, 1);
}

/* FC8. Node 3 has lost its disk, and has not asked to join yet. */
static void outdated_home_keeps_its_last_whole_member(void **state)
{
    struct manager *m = *state;
    const struct asked change = make_directory();
    m->alive[3] = m->takes[3] = true;
    m->has[3] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, BOTH | 1u << 3);
    manager_pass(m, FAILOVER);
    assert_int_equal(manager_do(m, &change, NULL), OK);
    m->takes[3] = false;
    m->has[3] = (struct stamp){0};
    m->guard.face.standing.outdated = true;
    manager_incarnation(m, FENCE_CLONE);
    manager_give(m, 2, &(struct message){.kind = MESSAGE_RESIGN});
    manager_pass(m, FAILOVER / 2);
    assert_true(view_has(&m->view, 2));
    m->has[3] = store_last_stamp(m->store);
    manager_pass(m, FAILOVER / 2);
    assert_false(view_has(&m->view, 2));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int view_change_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(diverged_member_acknowledges_nothing),
        TEST(later_timestamp_ends_no_fence),
        TEST(deposed_primary_ends_no_fence),
        TEST(fenced_member_gives_no_records_of_an_earlier_term),
        TEST(primary_of_too_few_reads_only_with_the_registry),
        TEST(primary_of_too_few_commits_only_with_the_registry),
        TEST(fenced_candidate_asks_the_members_again),
        TEST(fenced_backup_waits_out_the_lease_of_its_clone),
        TEST(fenced_candidate_waits_out_the_lease_of_its_clone),
        TEST(equal_view_of_a_clone_is_not_its_own),
        TEST(equal_view_from_a_member_awaits_the_registry),
        TEST(fenced_member_gives_no_records_within_a_lease),
        TEST(member_gives_records_only_if_the_primary_has_them),
        TEST(forgetful_candidate_gets_unconfirmed_records_after_the_leases),
        TEST(fenced_candidate_commits_its_records_after_the_leases),
        TEST(candidate_leads_no_view_of_another_process),
        TEST(failure_waits_for_a_record_of_its_term),
        TEST(proposal_from_before_a_fence_does_not_end_it),
        TEST(exemption_lasts_as_long_as_the_proposal),
        TEST(exemption_ends_when_another_view_wins),
        TEST(exemption_ends_in_a_displaced_registry),
        TEST(fenced_backup_drops_the_proposal_of_its_term),
        TEST(hand_over_waits_for_inherited_leases),
        TEST(overtaken_hand_over_ends_no_leases),
        TEST(restarted_primary_resigns_with_its_earlier_leases),
        TEST(successor_believes_that_the_leases_have_ended),
        TEST(successor_does_not_believe_that_of_release_0_6),
        TEST(successor_waits_for_the_leases_of_its_clone),
        TEST(fenced_successor_waits_for_the_leases_of_its_primary),
        TEST(fenced_candidate_yields_to_a_former_primary_with_more),
        TEST(doubting_candidate_yields_although_it_is_current),
        TEST(outdated_home_keeps_its_last_member),
        TEST(outdated_home_keeps_its_last_whole_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
