/* SPDX-License-Identifier: MIT
 *
 * oplog_test.c: positions in the log (primary_backup/oplog.h), and what the engine does with a
 * record that has the timestamp of one of its own, but is on another timeline.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/ancestry.h"
#include "core/replica/primary_backup/state.h"
#include "manager.h"

#define BOTH      (1u << SELF | 1u << 2)
#define HEARTBEAT (FAILOVER / 10)
#define FOREIGN   UINT64_C(0xf00) /* the timeline of a clone */

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static struct oplog *log_of(const struct manager *m)
{
    return primary_of(m->manager)->log;
}

/* The last record, as this replica would name it to another. */
static struct log_pos own_claim(const struct manager *m)
{
    const uint64_t timeline = oplog_timeline(log_of(m), oplog_last(log_of(m)));
    assert_int_not_equal(timeline, 0);
    return log_pos_claim(store_last_stamp(m->store), timeline);
}

static struct asked mkdir_named(const char *name)
{
    return (struct asked){
        .serial = (uint64_t)name[0],
        .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = 0755}};
}

static struct log_pos write_record(struct manager *m, const char *name)
{
    const struct asked change = mkdir_named(name);
    assert_int_equal(manager_do(m, &change, NULL), OK);
    return own_claim(m);
}

/* --- the comparison --- */

static struct log_pos moved(struct log_pos pos, uint64_t later, uint64_t timeline)
{
    return log_pos_claim((struct stamp){pos.pos_stamp.time + later, SELF}, timeline);
}

static void expect(struct manager *m, struct log_pos a, struct log_pos b, enum timeline_relation is)
{
    enum timeline_relation reverse = is;
    if (is == TIMELINE_ANCESTOR || is == TIMELINE_DESCENDANT)
        reverse = is == TIMELINE_ANCESTOR ? TIMELINE_DESCENDANT : TIMELINE_ANCESTOR;
    assert_int_equal(oplog_compare(log_of(m), a, b), is);
    assert_int_equal(oplog_compare(log_of(m), b, a), reverse);
}

/* A restart begins a timeline, and empties the window. */
static void relates_claims_to_a_log_of_two_timelines(void **state)
{
    struct manager *m = *state;
    struct log_pos own[5] = {LOG_START, write_record(m, "a")};
    own[2] = write_record(m, "b");
    manager_restart(m);
    manager_pass(m, 2 * FAILOVER);
    own[3] = write_record(m, "c");
    own[4] = write_record(m, "d");
    const uint64_t first = own[2].pos_timeline, second = own[4].pos_timeline;
    const struct log_pos last = own[4];
    assert_int_not_equal(first, second);
    for (int i = 0; i < 5; i++)
        for (int j = i; j < 5; j++)
            expect(m, own[i], own[j], i == j ? TIMELINE_EQUAL : TIMELINE_ANCESTOR);

    expect(m, last, moved(last, 16, second), TIMELINE_ANCESTOR);
    expect(m, last, moved(last, 16, first), TIMELINE_FORKED); /* a deposed primary's clock */
    expect(m, last, moved(last, 0, first), TIMELINE_FORKED);
    expect(m, own[2], moved(last, 16, first), TIMELINE_ANCESTOR);
    expect(m, last, moved(last, 0, FOREIGN), TIMELINE_FORKED); /* a clone */
    expect(m, last, moved(own[1], 0, FOREIGN), TIMELINE_FORKED);
    expect(m, last, moved(last, 16, FOREIGN), TIMELINE_UNKNOWN); /* a successor, or a fork */
    expect(m, own[1], moved(own[3], 0, FOREIGN), TIMELINE_UNKNOWN);

    /* OL2: without a timeline */
    expect(m, last, moved(last, 0, 0), TIMELINE_EQUAL);
    expect(m, moved(own[3], 0, 0), last, TIMELINE_ANCESTOR);
    expect(m, moved(own[3], 1, 0), last, TIMELINE_UNKNOWN);
    expect(m, moved(own[1], 0, 0), last, TIMELINE_UNKNOWN);
    expect(m, moved(last, 16, 0), last, TIMELINE_UNKNOWN);
}

/* OL4 */
static void state_transfer_voids_matched_positions(void **state)
{
    struct manager *m = *state;
    const struct log_pos old = write_record(m, "a");
    write_record(m, "b");
    manager_restart(m);
    const struct log_pos matched = oplog_at(log_of(m), old.pos_stamp);
    expect(m, matched, oplog_last(log_of(m)), TIMELINE_ANCESTOR);
    oplog_replaced(log_of(m));
    expect(m, matched, oplog_last(log_of(m)), TIMELINE_UNKNOWN);
    primary_of(m->manager)->durable = oplog_last(log_of(m));
}

/* --- equal timestamps --- */

static struct message report(enum message_kind kind, struct stamp last, uint64_t timeline)
{
    return (struct message){
        .kind = kind,
        .position = {.last = last, .durable = last, .timeline = timeline, .whole = true}};
}

static void equal_timestamp_acknowledges_nothing(void **state)
{
    struct manager *m = *state;
    const struct asked change = mkdir_named("a");
    struct message reply;
    m->alive[2] = true;
    m->has[2] = store_last_stamp(m->store);
    manager_view(m, m->view.number + 1, SELF, BOTH);
    manager_pass(m, FAILOVER);
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT / 2);
    const struct log_pos last = own_claim(m);
    struct message ack = report(MESSAGE_ACK, last.pos_stamp, FOREIGN);
    manager_give(m, 2, &ack);
    assert_false(manager_reply(m, &change, &reply));
    ack.position.timeline = last.pos_timeline;
    manager_give(m, 2, &ack);
    assert_true(manager_reply(m, &change, &reply));
}

static void replica_with_equal_timestamp_gets_a_state_transfer(void **state)
{
    struct manager *m = *state;
    const struct log_pos last = write_record(m, "a");
    struct message same = report(MESSAGE_JOIN, last.pos_stamp, last.pos_timeline);
    struct message forked = report(MESSAGE_JOIN, last.pos_stamp, FOREIGN);
    manager_give(m, 2, &same);
    manager_give(m, 3, &forked);
    assert_null(manager_got(m, 2, MESSAGE_SNAPSHOT));
    assert_non_null(manager_got(m, 3, MESSAGE_SNAPSHOT));
}

/* F1, F3 */
static void backup_believes_no_commit_point_of_another_timeline(void **state)
{
    struct manager *m = *state;
    const struct log_pos last = write_record(m, "a");
    struct rm_status status;
    manager_view(m, m->view.number + 1, 2, BOTH);
    struct message record = {.kind = MESSAGE_RECORD,
                             .record = {.before = last.pos_stamp,
                                        .timeline = FOREIGN,
                                        .committed = moved(last, 16, 0).pos_stamp}};
    manager_give(m, 2, &record);
    rm_status(m->manager, &status);
    assert_int_equal(stamp_compare(status.committed, last.pos_stamp), 0);
    assert_non_null(manager_got(m, 2, MESSAGE_ACK)); /* it reports a gap */
}

struct census {
    uint64_t fork;
    uint32_t before, after;
};

static bool count_object(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    struct census *census = ctx;
    (void)key;
    *(version->stamp.time > census->fork ? &census->after : &census->before) += 1;
    return true;
}

static struct census take_census(struct manager *m, uint64_t fork)
{
    struct census census = {.fork = fork};
    struct store_walk walk = {.at = STAMP_MAX, .most = UINT32_MAX};
    assert_int_equal(store_walk(m->store, &walk, count_object, &census), OK);
    return census;
}

/* repair/discard.h */
static void state_transfer_keeps_nothing_from_after_the_fork(void **state)
{
    struct manager *m = *state;
    const uint64_t fork = write_record(m, "a").pos_stamp.time;
    const struct log_pos last = write_record(m, "b");
    const struct census was = take_census(m, fork);
    struct ancestry clone;
    uint8_t encoded[ANCESTRY_BYTES];
    ancestry_of_store(m->store, &clone);
    ancestry_fork(&clone, fork, FOREIGN);
    manager_view(m, m->view.number + 1, 2, 1u << 2);
    manager_give(m, 2,
                 &(struct message){.kind = MESSAGE_SNAPSHOT,
                                   .snapshot = {.at = last.pos_stamp,
                                                .ancestry = ancestry_encode(&clone, encoded)}});
    assert_non_null(manager_got(m, 2, MESSAGE_DIGEST));
    assert_true(was.before > 0 && was.after > 0);
    assert_int_equal(take_census(m, fork).after, 0);
    assert_int_equal(take_census(m, fork).before, was.before);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int oplog_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(relates_claims_to_a_log_of_two_timelines),
        TEST(state_transfer_voids_matched_positions),
        TEST(equal_timestamp_acknowledges_nothing),
        TEST(replica_with_equal_timestamp_gets_a_state_transfer),
        TEST(backup_believes_no_commit_point_of_another_timeline),
        TEST(state_transfer_keeps_nothing_from_after_the_fork),
    };
    return cmocka_run_group_tests_name("positions in the log", tests, NULL, NULL);
}
