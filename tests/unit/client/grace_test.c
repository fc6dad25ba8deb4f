/* SPDX-License-Identifier: MIT
 *
 * grace_test.c: what a silent client keeps during its grace period, and what it loses afterwards.
 */
#include "journal_world.h"

#include "../mutants.h"
#include "core/contract/grace.h"
#include "core/replica/primary_backup/silent.h"

#define SECOND (1000 * MS)

static const struct program_id ann = {.group = 100, .uid = 1001}, bob = {.group = 100, .uid = 1002};
static const struct remote_options as_shipped = {
    .behind = true, .delegations = true, .releases_idle = true};

static int in_grace(void **state)
{
    (void)state;
    begin(manager_new, as_shipped);
    return 0;
}

static int after_grace(void **state)
{
    (void)state;
    begin(without_grace, as_shipped);
    w.program = ann;
    return 0;
}

static int writing_through(void **state)
{
    (void)state;
    begin(manager_new, (struct remote_options){0});
    w.program = ann;
    return 0;
}

/* A call of the other client that may wait, beside its further calls. */
static struct asked beside(uint32_t slot, struct fs_op op)
{
    return (struct asked){.other = true, .slot = slot, .serial = ++w.serial, .op = op};
}

/* TIMEOUT: it still waits. */
static enum err within(uint64_t ns, const struct asked *asked)
{
    struct message reply;
    for (uint64_t passed = 0; passed < ns; passed += 10 * MS) {
        step(asked);
        if (manager_reply(&w.m, asked, &reply) && reply.err != ERR_AGAIN)
            return reply.err;
    }
    return ERR_TIMEOUT;
}

static void take_lock(struct fs_op op)
{
    pass(2 * FAILOVER);
    assert_int_equal(other(op).err, OK);
}

static enum err finish_call(void)
{
    pass(2 * FAILOVER);
    assert_true(w.done);
    return w.request.err;
}

/* --- during the grace period --- */

static void one_client_wins_a_name_through_an_outage_of_a_minute(void **state)
{
    const struct files f = leave_unsent(1);
    const struct asked rival = beside(1, named(FS_MKDIR, f.dir, "lock"));
    (void)state;
    make(FS_MKDIR, f.dir, "lock");
    assert_int_equal(within(GRACE_DEFAULT_NS, &rival), ERR_TIMEOUT);
    set_outage(false);
    assert_int_equal(within(FAILOVER, &rival), ERR_EXIST);
    expect_all_made(f);
    assert_int_equal(w.suspensions, 0);
}

static void only_conflicting_calls_wait(bool fails_over)
{
    const uint64_t idle = make(FS_MKNOD, FS_ROOT_INO, "idle"),
                   held = make(FS_MKNOD, FS_ROOT_INO, "held");
    assert_int_equal(call(locking(held, LOCK_EXCLUSIVE)), OK);
    assert_int_equal(call(locking(idle, LOCK_EXCLUSIVE)), OK);
    assert_int_equal(call(locking(idle, LOCK_NONE)), OK);
    pass(3 * FAILOVER);
    const struct files f = leave_unsent(0);
    const struct asked writer = beside(1, appending(f.two, "x")),
                       locker = beside(2, locking(held, LOCK_SHARED));
    if (fails_over)
        fail_over();
    assert_int_equal(other(appending(idle, "x")).err, OK);
    assert_int_equal(other(locking(idle, LOCK_EXCLUSIVE)).err, OK);
    assert_int_equal(within(30 * SECOND, &writer), ERR_TIMEOUT);
    assert_int_equal(within(FAILOVER, &locker), fails_over ? ERR_TIMEOUT : ERR_HELD);
    if (fails_over)
        start_client(true, 0);
    set_outage(false);
    assert_int_equal(within(FAILOVER, &writer), OK);
    assert_int_equal(within(FAILOVER, &locker), ERR_HELD);
    expect_text(f.dir, "two", "bx");
    assert_int_equal(w.suspensions, 0);
}

static void only_conflicting_calls_wait_at_one_primary(void **state)
{
    (void)state;
    only_conflicting_calls_wait(false);
}

static void only_conflicting_calls_wait_after_a_failover(void **state)
{
    (void)state;
    only_conflicting_calls_wait(true);
}

static void reading_does_not_keep_a_lease_exclusive(void **state)
{
    const uint64_t file = make(FS_MKNOD, FS_ROOT_INO, "file");
    (void)state;
    for (uint32_t i = 0; i < 20; i++) {
        assert_int_equal(other(appending(file, "x")).err, OK);
        assert_int_equal(call(named(FS_LOOKUP, FS_ROOT_INO, "file")), OK);
        pass(FAILOVER / 8);
    }
    set_outage(true);
    assert_int_equal(other(named(FS_LOOKUP, FS_ROOT_INO, "file")).err, OK);
}

/* Work in two directories looks like a walk over their parent. */
static void work_beside_a_directory(uint64_t parent, uint32_t rounds)
{
    static const char *const names[] = {"one", "two", "beside"};
    uint64_t dirs[3];
    for (size_t i = 0; i < 3; i++)
        dirs[i] = other(named(FS_MKDIR, parent, names[i])).reply.result.attr.ino;
    for (uint32_t i = 0; i < rounds; i++) {
        make(FS_MKNOD, dirs[i % 2], "job");
        pass(FAILOVER / 8);
        assert_int_equal(other(named(FS_UNLINK, dirs[i % 2], "job")).err, OK);
    }
    set_outage(true);
    assert_int_equal(other(named(FS_MKNOD, dirs[2], "file")).err, OK);
    set_outage(false);
}

static void prefetching_leaves_unrelated_directories_alone(void **state)
{
    (void)state;
    work_beside_a_directory(FS_ROOT_INO, 6);
    work_beside_a_directory(other(named(FS_MKDIR, FS_ROOT_INO, "parent")).reply.result.attr.ino,
                            30);
}

static void a_lease_with_unsent_changes_is_not_released(void **state)
{
    const uint64_t file = make(FS_MKNOD, FS_ROOT_INO, "file");
    const struct asked reader = beside(1, (struct fs_op){.code = FS_GETATTR, .ino = file});
    (void)state;
    w.loses_requests = true;
    append(file, "a");
    pass(3 * FAILOVER);
    assert_int_equal(within(5 * FAILOVER, &reader), ERR_TIMEOUT);
    w.loses_requests = false;
    expect_text(FS_ROOT_INO, "file", "a");
}

static void the_period_ends_also_for_a_client_that_is_only_deaf(void **state)
{
    const struct files f = leave_unsent(0);
    const struct asked writer = beside(1, appending(f.two, "x"));
    (void)state;
    w.mute = false;
    assert_int_equal(within(GRACE_DEFAULT_NS, &writer), ERR_TIMEOUT);
    assert_int_equal(within(4 * FAILOVER, &writer), OK);
}

static struct net_flow some_data_has_moved(struct net *net, uint32_t peer)
{
    (void)net, (void)peer;
    return (struct net_flow){.received = 1000};
}

static void the_period_begins_with_the_silence_and_not_with_the_conflict(void **state)
{
    static struct net_ops ops;
    const struct files f = leave_unsent(0);
    const struct asked writer = beside(1, appending(f.two, "x"));
    (void)state;
    ops = *w.m.net.ops;
    ops.flow = some_data_has_moved;
    w.m.net.ops = &ops;
    pass(GRACE_DEFAULT_NS);
    assert_int_equal(within(2 * FAILOVER, &writer), OK);
}

static void a_later_primary_does_not_wait_again(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    pass(GRACE_DEFAULT_NS + 2 * FAILOVER);
    fail_over();
    expect_text(f.dir, "one", "a");
    start_client(true, 0);
    expect_all_made(f);
}

static void a_machine_that_has_rebooted_does_not_wait_for_itself(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    append(f.one, "c");
    pass(2 * FAILOVER);
    assert_int_equal(call(locking(f.one, LOCK_EXCLUSIVE)), OK);
    expect_text(f.dir, "one", "abc");
}

/* GP5. The old session's last message and the new one's OPEN can fall between the same ticks. */
static void others_do_not_wait_for_a_machine_that_has_rebooted_at_once(void **state)
{
    const uint64_t file = make(FS_MKNOD, FS_ROOT_INO, "file");
    const struct asked locker = beside(1, locking(file, LOCK_EXCLUSIVE));
    (void)state;
    assert_int_equal(call(locking(file, LOCK_EXCLUSIVE)), OK);
    assert_int_equal(sync_file(0), OK);
    const uint64_t session = manager_got(&w.m, AGENT, MESSAGE_REPLY)->session;
    set_outage(true);
    manager_give(&w.m, AGENT, &(struct message){.kind = MESSAGE_RENEW, .session = session});
    manager_give(&w.m, AGENT + 2,
                 &(struct message){.kind = MESSAGE_OPEN, .serial = 2000, .session = session});
    pass(4 * FAILOVER);
    assert_int_equal(within(FAILOVER, &locker), OK);
}

static bool evict(void *ctx, const struct silent_client *client)
{
    assert_true(client->has_changes && client->has_locks);
    ++*(uint32_t *)ctx;
    return true;
}

static void only_a_silent_client_is_evicted(void **state)
{
    const struct files f = leave_unsent(1);
    uint32_t count = 0;
    (void)state;
    rm_each_silent(w.m.manager, evict, &count);
    assert_int_equal(count, 0);
    pass(2 * FAILOVER);
    rm_each_silent(w.m.manager, evict, &count);
    assert_int_equal(count, 1);
    assert_int_equal(other(locking(f.one, LOCK_EXCLUSIVE)).err, OK);
}

/* --- afterwards --- */

static void nothing_is_made_behind_a_refused_change(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    make(FS_MKNOD, f.dir, "branch");
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    w.token++;
    start_call(named(FS_MKNOD, f.dir, "waiting"));
    set_outage(false);
    assert_int_equal(finish_call(), ERR_LOCK_LOST);
    expect_text(f.dir, "one", "ab");
    assert_int_equal(other(named(FS_LOOKUP, f.dir, "branch")).err, ERR_NOENT);
    assert_int_equal(other(named(FS_LOOKUP, f.dir, "waiting")).err, ERR_NOENT);
    assert_int_equal(w.kept, 2);
    assert_int_equal(w.reason, ERR_ABORTED);
    w.program = bob;
    assert_int_equal(sync_file(0), ERR_IO); /* the whole mount */
}

static void only_the_affected_program_is_fenced(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    for (uint32_t i = 0; i < 2; i++) {
        restart();
        pass(FAILOVER);
        w.program = bob;
        append(f.one, "c");
        assert_int_equal(sync_file(f.one), OK);
        w.program = ann;
        assert_int_equal(call(appending(f.one, "!")), ERR_IO);
        assert_int_equal(sync_file(f.one), ERR_IO);
    }
    w.kept = 0; /* recovered */
    append(f.one, "d");
    expect_text(f.dir, "one", "abccd");
    assert_int_equal(sync_file(0), OK);
}

static void a_lost_lock_costs_another_user_nothing(void **state)
{
    const uint64_t lock = make(FS_MKNOD, FS_ROOT_INO, "lock");
    (void)state;
    assert_int_equal(call(locking(lock, LOCK_EXCLUSIVE)), OK);
    w.program = bob;
    const struct files f = leave_unsent(0);
    w.program = ann;
    append(f.two, "!");
    take_lock(locking(lock, LOCK_EXCLUSIVE));
    set_outage(false);
    assert_int_equal(sync_file(f.two), ERR_IO);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "b");
    assert_int_equal(w.kept, 1);
}

static struct fs_op locking_byte(uint64_t ino, uint64_t byte)
{
    struct fs_op op = locking(ino, LOCK_EXCLUSIVE);
    op.lock.owner = op.lock.first = op.lock.last = byte;
    return op;
}

static void only_the_taken_lock_is_lost(void **state)
{
    const uint64_t one = make(FS_MKNOD, FS_ROOT_INO, "one"),
                   two = make(FS_MKNOD, FS_ROOT_INO, "two");
    const struct fs_op locks[] = {locking_byte(one, 1), locking_byte(one, 2), locking_byte(two, 3)};
    (void)state;
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(call(locks[i]), OK);
    set_outage(true);
    w.token++;
    start_call(appending(two, "a"));
    take_lock(locks[0]);
    set_outage(false);
    assert_int_equal(finish_call(), OK);
    assert_int_equal(call(locks[0]), ERR_LOCK_LOST);
    for (size_t i = 1; i < 3; i++) {
        assert_int_equal(other(locks[i]).err, ERR_HELD);
        assert_int_equal(call(locks[i]), OK);
    }
}

static void only_the_taken_file_is_lost_across_failovers(void **state)
{
    const uint64_t one = make(FS_MKNOD, FS_ROOT_INO, "one"),
                   two = make(FS_MKNOD, FS_ROOT_INO, "two");
    (void)state;
    assert_int_equal(call(locking(one, LOCK_EXCLUSIVE)), OK);
    assert_int_equal(call(locking(two, LOCK_EXCLUSIVE)), OK);
    fail_over();
    take_lock(locking(one, LOCK_EXCLUSIVE));
    start_client(true, 0);
    set_outage(true);
    fail_over();
    start_client(true, 0);
    pass(2 * FAILOVER);
    assert_int_equal(call(locking(one, LOCK_EXCLUSIVE)), ERR_LOCK_LOST);
    assert_int_equal(call(locking(two, LOCK_EXCLUSIVE)), OK);
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, end)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(one_client_wins_a_name_through_an_outage_of_a_minute, in_grace),
        TEST(only_conflicting_calls_wait_at_one_primary, in_grace),
        TEST(only_conflicting_calls_wait_after_a_failover, in_grace),
        TEST(reading_does_not_keep_a_lease_exclusive, in_grace),
        TEST(prefetching_leaves_unrelated_directories_alone, in_grace),
        TEST(a_lease_with_unsent_changes_is_not_released, in_grace),
        TEST(the_period_ends_also_for_a_client_that_is_only_deaf, in_grace),
        TEST(the_period_begins_with_the_silence_and_not_with_the_conflict, in_grace),
        TEST(a_later_primary_does_not_wait_again, in_grace),
        TEST(a_machine_that_has_rebooted_does_not_wait_for_itself, in_grace),
        TEST(others_do_not_wait_for_a_machine_that_has_rebooted_at_once, in_grace),
        TEST(only_a_silent_client_is_evicted, in_grace),
        TEST(nothing_is_made_behind_a_refused_change, after_grace),
        TEST(only_the_affected_program_is_fenced, after_grace),
        TEST(a_lost_lock_costs_another_user_nothing, after_grace),
        TEST(only_the_taken_lock_is_lost, writing_through),
        TEST(only_the_taken_file_is_lost_across_failovers, writing_through),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
