/* SPDX-License-Identifier: MIT
 *
 * sick_member_test.c: one replica of three hears nobody, or has a full disk, and the volume goes on
 * without it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/membership/delays.h"
#include "core/replica/execute.h"
#include "manager.h"

#define GIB       (UINT64_C(1) << 30)
#define ALL       (1u << 1 | 1u << 2 | 1u << 3)
#define HEARTBEAT (FAILOVER / 10)

static const struct asked make = {.slot = 1,
                                  .serial = 1,
                                  .op = {.code = FS_MKNOD,
                                         .ino = FS_ROOT_INO,
                                         .name = {(const uint8_t *)"f", 1},
                                         .mode = S_IFREG | 0644}};

static struct rm_status status_of(const struct manager *m)
{
    struct rm_status status;
    rm_status(m->manager, &status);
    return status;
}

static void set_disk(struct manager *m, uint32_t node, uint64_t total, uint64_t left)
{
    m->disks[node] = (struct env_space){total, left};
    m->space[node] = left ? SPACE_THERE : SPACE_NONE;
    m->takes[node] = left > 0;
}

/* Node 1 is the primary of three, and `least` is 2. */
static int set_up(void **state)
{
    static const struct rm_place places[] = {{.node = 1}, {.node = 2}, {.node = 3}};
    static struct manager m;
    manager_new(&m);
    m.contract.least = 2;
    manager_restart(&m);
    rm_assigned(m.manager, places, 3);
    manager_pass(&m, FAILOVER);
    for (uint32_t node = 2; node <= 3; node++) {
        m.alive[node] = true;
        m.has[node] = store_last_stamp(m.store);
        set_disk(&m, node, 100 * GIB, node * GIB);
    }
    manager_view(&m, m.view.number + 1, SELF, ALL);
    manager_pass(&m, FAILOVER);
    m.session = manager_open(&m, AGENT, false);
    manager_forget(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static void ask_to_join(struct manager *m, uint32_t node)
{
    struct message join = {.kind = MESSAGE_JOIN,
                           .position.whole = true,
                           .position.last = m->has[node],
                           .position.durable = m->has[node]};
    for (uint32_t i = 0; i < 8; i++) {
        struct message again = join;
        manager_give(m, node, &again);
        manager_pass(m, FAILOVER / 8);
        join.position.last = join.position.durable = m->has[node];
    }
}

static enum err outcome(struct manager *m)
{
    struct message reply;
    manager_ask(m, &make);
    manager_pass(m, FAILOVER / 2);
    assert_true(manager_reply(m, &make, &reply));
    return reply.err;
}

/* --- deaf --- */

static void deaf_primary_steps_down(void **state)
{
    struct manager *m = *state;
    m->alive[2] = m->alive[3] = false;
    manager_pass(m, FAILOVER * 3 / 4);
    assert_false(status_of(m).leads);
    assert_non_null(manager_got(m, 2, MESSAGE_RESIGN));
    assert_non_null(manager_got(m, 3, MESSAGE_RESIGN));
    manager_forget(m);
    manager_pass(m, 3 * FAILOVER);
    assert_int_equal(m->sent_count, 0); /* a heartbeat or a flush would hold the others back */
    assert_int_equal(m->view.count, 3);
    manager_pass(m, 2 * FAILOVER); /* they were dead after all */
    assert_true(status_of(m).serves);
    assert_int_equal(m->view.count, 1);
}

static void primary_that_hears_clients_comes_back_soon(void **state)
{
    struct manager *m = *state;
    struct message where = {.kind = MESSAGE_WHERE};
    m->alive[2] = m->alive[3] = false;
    manager_pass(m, FAILOVER * 3 / 4);
    manager_give(m, AGENT, &where);
    manager_pass(m, FAILOVER);
    assert_true(status_of(m).serves);
}

static void primary_without_registry_stays(void **state)
{
    struct manager *m = *state;
    m->alive[2] = m->alive[3] = false;
    m->away = true;
    manager_pass(m, 2 * FAILOVER);
    m->alive[2] = m->alive[3] = true;
    manager_pass(m, 2 * HEARTBEAT);
    assert_true(status_of(m).serves);
}

/* Node 2 becomes the primary, and then nothing arrives. */
static void follow_in_silence(struct manager *m)
{
    m->alive[2] = m->alive[3] = false;
    manager_view(m, m->view.number + 1, 2, ALL);
}

/* The primary's margin may have grown since its last heartbeat. */
static void deaf_backup_outwaits_any_margin(void **state)
{
    struct manager *m = *state;
    follow_in_silence(m);
    manager_pass(m, FAILOVER * 3 / 4 + DELAYS_MOST_NS);
    assert_int_equal(m->view.primary, 2);
    manager_pass(m, FAILOVER); /* they were dead after all */
    assert_true(status_of(m).serves);
}

static void last_backup_takes_over_for_a_client(void **state)
{
    struct manager *m = *state;
    struct message where = {.kind = MESSAGE_WHERE};
    follow_in_silence(m);
    manager_pass(m, FAILOVER * 6 / 10);
    manager_give(m, AGENT, &where);
    manager_pass(m, FAILOVER / 2);
    assert_int_equal(m->view.primary, SELF);
}

static void last_backup_takes_over_after_a_crash(void **state)
{
    struct manager *m = *state;
    follow_in_silence(m);
    rm_lost(m->manager, 2);
    manager_pass(m, FAILOVER + HEARTBEAT);
    assert_int_equal(m->view.primary, SELF);
}

/* Node 3 has left the view, and the last backup falls silent. Clients are still heard. */
static void lose_the_last_backup(struct manager *m, bool outsider_answers)
{
    m->alive[3] = false;
    manager_pass(m, FAILOVER);
    assert_int_equal(m->view.count, 2);
    m->alive[2] = false;
    m->alive[3] = outsider_answers;
    manager_forget(m);
    for (uint32_t i = 0; i < 7; i++) {
        struct message where = {.kind = MESSAGE_WHERE};
        manager_give(m, AGENT, &where);
        manager_pass(m, FAILOVER / 8);
    }
}

/* FD4: a view of itself alone would leave out two replicas that could take writes. */
static void mute_primary_steps_down_for_its_last_backup(void **state)
{
    struct manager *m = *state;
    lose_the_last_backup(m, false);
    assert_false(status_of(m).leads);
    assert_int_equal(m->view.count, 2);
    assert_non_null(manager_got(m, 2, MESSAGE_RESIGN));
    manager_pass(m, 2 * FAILOVER); /* they were dead after all */
    assert_true(status_of(m).serves);
}

static void primary_that_an_outsider_answers_stays(void **state)
{
    struct manager *m = *state;
    lose_the_last_backup(m, true);
    assert_true(status_of(m).leads);
    assert_false(view_has(&m->view, 2));
    assert_null(manager_got(m, 2, MESSAGE_RESIGN));
}

/* It has all records, and is heard. */
static void deaf_replica_does_not_join(void **state)
{
    struct manager *m = *state;
    m->alive[3] = false;
    manager_pass(m, FAILOVER);
    assert_false(view_has(&m->view, 3));
    uint64_t number = m->view.number;
    ask_to_join(m, 3);
    assert_int_equal(m->view.number, number);
    m->alive[3] = true;
    ask_to_join(m, 3);
    assert_true(view_has(&m->view, 3));
}

/* --- a successor that fails --- */

static void note_outcome(void *ctx, enum err err)
{
    *(enum err *)ctx = err;
}

/* Node 3 lacks a record, and is then chosen. */
static void hand_over_to_lagging(struct manager *m, enum err *handed)
{
    m->takes[3] = false;
    manager_ask(m, &make);
    manager_pass(m, HEARTBEAT / 4);
    rm_hand_over(m->manager, 3, note_outcome, handed);
    manager_forget(m);
}

/* If the hand-over fails, no new primary makes the client send its requests again. */
static void hand_over_drops_no_request(void **state)
{
    static enum err handed;
    struct manager *m = *state;
    struct asked next = make;
    next.slot++;
    hand_over_to_lagging(m, &handed);
    manager_ask(m, &next);
    const struct message *refusal = manager_got(m, AGENT, MESSAGE_MOVED);
    assert_non_null(refusal);
    assert_int_equal(refusal->slot, next.slot);
}

static void hand_over_ends_when_its_successor_leaves(void **state)
{
    static enum err handed;
    struct manager *m = *state;
    hand_over_to_lagging(m, &handed);
    m->alive[3] = false;
    rm_lost(m->manager, 3);
    manager_pass(m, 4 * HEARTBEAT);
    assert_false(view_has(&m->view, 3));
    assert_int_equal(handed, ERR_TIMEOUT);
    assert_int_equal(outcome(m), OK);
}

/* --- full --- */

static void full_backup_leaves_and_catches_up(void **state)
{
    struct manager *m = *state;
    m->holds = true; /* a change that comes before the new view waits for it */
    set_disk(m, 3, 100 * GIB, 0);
    manager_pass(m, HEARTBEAT);
    manager_ask(m, &make);
    manager_pass(m, HEARTBEAT);
    assert_null(manager_got(m, AGENT, MESSAGE_REPLY));
    m->holds = false;
    m->env->ops->timer_start(m->env, &m->change_timer, 1);
    assert_int_equal(outcome(m), OK);
    assert_int_equal(status_of(m).full_count, 1);
    assert_int_equal(status_of(m).full[0], 3);
    manager_forget(m);
    ask_to_join(m, 3);
    assert_false(view_has(&m->view, 3));
    assert_null(manager_got(m, 3, MESSAGE_RECORD));
    set_disk(m, 3, 100 * GIB, GIB);
    ask_to_join(m, 3);
    assert_true(view_has(&m->view, 3));
    assert_int_equal(stamp_compare(m->has[3], store_last_stamp(m->store)), 0);
    assert_int_equal(status_of(m).full_count, 0);
}

/* room.c, E7: the wait began under the former primary. */
static void failover_does_not_restart_the_wait_for_a_cleaner(void **state)
{
    struct manager *m = *state;
    set_disk(m, 3, 100 * GIB, 0);
    m->space[3] = SPACE_AWAITED;
    manager_view(m, m->view.number + 1, 2, ALL);
    for (uint64_t waited = 0; waited < REPLICA_STARVED_NS / 2; waited += HEARTBEAT) {
        manager_give(m, 2, &(struct message){.kind = MESSAGE_HEARTBEAT, .heartbeat.view = m->view});
        manager_pass(m, HEARTBEAT);
        manager_forget(m);
    }
    assert_int_equal(m->view.primary, 2);
    manager_view(m, m->view.number + 1, SELF, ALL);
    manager_pass(m, 2 * FAILOVER);
    assert_false(view_has(&m->view, 3));
    assert_true(status_of(m).writes);
}

static void backup_stays_while_its_cleaner_has_time(void **state)
{
    struct manager *m = *state;
    set_disk(m, 3, 100 * GIB, 0);
    m->space[3] = SPACE_AWAITED;
    manager_pass(m, REPLICA_STARVED_NS / 2 - FAILOVER);
    assert_true(view_has(&m->view, 3));
    manager_pass(m, 2 * FAILOVER);
    assert_false(view_has(&m->view, 3));
}

static void too_few_with_room_is_enospc(void **state)
{
    struct manager *m = *state;
    set_disk(m, 2, 100 * GIB, 1u << 20);
    set_disk(m, 3, 100 * GIB, 0);
    manager_pass(m, FAILOVER);
    assert_int_equal(outcome(m), ERR_NOSPC);
    assert_int_equal(m->view.count, 3);
}

static void disk_too_small_for_the_volume_is_enospc(void **state)
{
    struct manager *m = *state;
    set_disk(m, 3, 8u << 20, 0);
    manager_pass(m, FAILOVER);
    assert_int_equal(outcome(m), ERR_NOSPC);
    assert_int_equal(m->view.count, 3);
}

static void full_primary_hands_over(void **state)
{
    static const uint8_t data[FS_IO_MAX] = {1};
    struct manager *m = *state;
    struct message made;
    assert_int_equal(manager_do(m, &make, &made), OK);
    struct asked write = {
        .slot = 1,
        .serial = 1,
        .op = {.code = FS_WRITE, .ino = made.reply.result.attr.ino, .value = {data, sizeof data}}};
    sim_disk_full(m->disk, true);
    for (; m->view.primary == SELF && write.serial < 200; write.op.offset += sizeof data) {
        write.serial++;
        manager_forget(m);
        manager_ask(m, &write);
        manager_pass(m, HEARTBEAT / 4);
        assert_true(!manager_reply(m, &write, &made) || made.err == OK);
    }
    assert_int_equal(m->view.primary, 3); /* it has the most room */
}

int sick_member_run(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(deaf_primary_steps_down),
        TEST(mute_primary_steps_down_for_its_last_backup),
        TEST(primary_that_an_outsider_answers_stays),
        TEST(primary_that_hears_clients_comes_back_soon),
        TEST(primary_without_registry_stays),
        TEST(deaf_backup_outwaits_any_margin),
        TEST(last_backup_takes_over_for_a_client),
        TEST(last_backup_takes_over_after_a_crash),
        TEST(deaf_replica_does_not_join),
        TEST(hand_over_drops_no_request),
        TEST(hand_over_ends_when_its_successor_leaves),
        TEST(full_backup_leaves_and_catches_up),
        TEST(failover_does_not_restart_the_wait_for_a_cleaner),
        TEST(backup_stays_while_its_cleaner_has_time),
        TEST(too_few_with_room_is_enospc),
        TEST(disk_too_small_for_the_volume_is_enospc),
        TEST(full_primary_hands_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
