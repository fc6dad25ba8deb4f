/* SPDX-License-Identifier: MIT
 *
 * journal_test.c: a client with a journal and a real primary. The client dies at each write to the
 * journal, or is silent until its session is suspended.
 */
#include "core/base/shared_copy.h"
#include "core/client/cache/write_errors.h"
#include "journal_world.h"

static int writing_back(void **state)
{
    (void)state;
    begin(without_grace, (struct remote_options){.behind = true, .delegations = true});
    return 0;
}

static int writing_through(void **state)
{
    (void)state;
    begin(without_grace, (struct remote_options){0});
    return 0;
}

static int joining_writes(void **state)
{
    (void)state;
    begin(manager_new_syncing,
          (struct remote_options){
              .behind = true, .tokens = true, .read_one = true, .sync = SYNC_WEAK});
    return 0;
}

static int restarting_late(void **state)
{
    writing_back(state);
    w.restarts_late = true;
    return 0;
}

/* --- crashes --- */

static uint64_t work(uint64_t dir)
{
    const uint64_t file = make(FS_MKNOD, dir, "new");
    for (uint64_t i = 0; i < 3; i++) {
        const struct fs_op write = {
            .code = FS_WRITE, .ino = file, .offset = i, .value = bytes_from("-")};
        assert_int_equal(call(write), OK);
    }
    append(file, "a");
    append(file, "b");
    move(dir, "new", "file");
    assert_int_equal(call((struct fs_op){.code = FS_FALLOCATE, .ino = file, .length = 1}), OK);
    for (uint32_t i = 0; i < 9; i++) /* the last ones under a delegation */
        assert_int_equal(call(locking(file, i % 2 ? LOCK_NONE : LOCK_EXCLUSIVE)), OK);
    append(file, "c");
    assert_int_equal(sync_file(file), OK);
    return file;
}

static void a_crash_at_any_write_fails_nothing_and_repeats_nothing(void **state)
{
    (void)state;
    for (uint32_t writes = 1; w.crashes + 1 == writes; writes++) {
        char name[16];
        snprintf(name, sizeof name, "%u", writes);
        w.writes_left = writes;
        const uint64_t dir = make(FS_MKDIR, FS_ROOT_INO, name), file = work(dir);
        if (!w.writes_left)
            restart();
        w.writes_left = FOREVER;
        expect_text(dir, "file", "---abc");
        assert_int_equal(other(locking(file, LOCK_SHARED)).err, ERR_HELD);
        assert_int_equal(call(locking(file, LOCK_NONE)), OK);
        assert_int_equal(other(locking(file, LOCK_SHARED)).err, OK);
        assert_int_equal(other(locking(file, LOCK_NONE)).err, OK);
    }
    assert_true(w.crashes > 100 && (w.suspensions > 50 || !w.restarts_late));
    assert_int_equal(w.kept, 0);
}

static void a_session_is_resumed_whole_before_its_first_use(void **state)
{
    (void)state;
    while (!remote_session(w.remote))
        step(NULL);
    kill_client();
    start_client(true, 0);
    append(make(FS_MKNOD, FS_ROOT_INO, "file"), "a");
    assert_true(remote_owes(w.remote));
}

static void the_next_mount_sends_the_changes_and_frees_the_locks(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    kill_client();
    expect_text(f.dir, "one", "a");
    start_client(false, 0);
    expect_all_made(f);
    assert_int_equal(other(locking(f.one, LOCK_SHARED)).err, OK);
}

static void after_a_reboot_each_change_is_made_once(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    assert_int_equal(call((struct fs_op){.code = FS_GETATTR, .ino = f.one}), OK);
    expect_all_made(f);
}

/* Gives Resume.inquires a field number that nobody knows, as release 0.6 does not know its own. */
static uint32_t hide_inquiries(void)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < w.letter_count; i++) {
        uint8_t *data = w.letters[i].data;
        const struct bytes letter = {data, w.letters[i].len};
        struct message m;
        assert_int_equal(wire_decode(letter, &w.m.arena, &m), OK);
        if (m.kind != MESSAGE_RENEW || !m.renew.resume.inquires)
            continue;
        for (size_t at = 0; at + 2 < letter.len; at++)
            if (memcmp(data + at, (const uint8_t[]){9 << 3, 1, 11 << 3 | 1}, 3) == 0)
                data[at] = 15 << 3;
        assert_int_equal(wire_decode(letter, &w.m.arena, &m), OK);
        assert_false(m.renew.resume.inquires);
        assert_int_equal(m.session, 0);
        count++;
    }
    return count;
}

static void an_older_primary_does_not_renew_the_session_of_the_last_boot(void **state)
{
    const struct files f = leave_unsent(0);
    uint32_t inquiries = 0;
    (void)state;
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    for (uint32_t i = 0; i < 100; i++) {
        inquiries += hide_inquiries();
        step(NULL);
    }
    assert_true(inquiries > 0 && w.kept > 0);
    assert_int_equal(call((struct fs_op){.code = FS_GETATTR, .ino = f.one}), OK);
    expect_text(f.dir, "two", "");
}

static void after_a_reboot_the_first_sync_waits_for_the_journal(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    assert_int_equal(sync_file(0), OK);
    set_outage(true);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "b");
}

static void that_sync_also_ends_if_the_journal_is_saved(void **state)
{
    (void)state;
    leave_unsent(0);
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    start_call((struct fs_op){0});
    for (uint32_t i = 0; i < 100 && !w.done; i++) {
        hide_inquiries();
        step(NULL);
    }
    assert_true(w.done && w.kept > 0);
}

static void without_room_a_change_is_written_through(void **state)
{
    static const uint8_t large[200u << 10];
    const uint64_t file = make(FS_MKNOD, FS_ROOT_INO, "file");
    (void)state;
    append(file, "a");
    assert_true(remote_owes(w.remote));
    assert_int_equal(
        call((struct fs_op){.code = FS_WRITE, .ino = file, .value = {large, sizeof large}}), OK);
    assert_false(remote_owes(w.remote));
    w.region.size = 0;
    append(file, "a");
    assert_false(remote_owes(w.remote));
}

static void a_large_write_is_journaled_and_sent_from_its_buffer(void **state)
{
    static const uint8_t large[FS_IO_MAX / 2] = "large";
    struct fs_op op = appending(make(FS_MKNOD, FS_ROOT_INO, "file"), "");
    (void)state;
    w.region.size *= 2;
    op.value = (struct bytes){large, sizeof large};
    op.owner = shared_copy(&op.value);
    for (uint64_t dies = 0; dies < 2; dies++) {
        w.mute = dies;
        assert_int_equal(call(op), OK);
        request_end(&w.request);
        request_begin(&w.request);
        assert_int_equal(op.owner->refs, 2);
        w.writes_left = dies ? 0 : FOREVER;
        assert_int_equal(sync_file(op.ino), OK);
        assert_int_equal(op.owner->refs, 1);
    }
    const struct message read =
        other((struct fs_op){.code = FS_READ, .ino = op.ino, .offset = sizeof large, .length = 6});
    assert_int_equal(read.payload.len, 6);
    assert_memory_equal(read.payload.data, large, 6);
    shared_unref(op.owner);
}

/* --- suspensions --- */

static void readers_and_other_names_cost_no_change_and_no_lock(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    make(FS_MKNOD, f.dir, "three");
    expect_text(f.dir, "one", "a");
    assert_int_equal(other(named(FS_MKNOD, f.dir, "four")).err, OK);
    expect_all_made(f);
    assert_int_equal(w.suspensions, 1);
    assert_int_equal(other(locking(f.one, LOCK_SHARED)).err, ERR_HELD);
}

static void a_suspension_outlives_the_primary(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    kill_client();
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    manager_restart(&w.m);
    w.options.env = w.m.env;
    start_client(true, 0);
    assert_int_equal(sync_file(f.two), ERR_IO);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "x");
}

static void a_file_that_others_changed_is_left_alone(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    move(f.dir, "two", "three");
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(0), ERR_IO);
    assert_int_equal(w.kept, 2);
    assert_int_equal(w.reason, ERR_ABORTED);
    restart();
    assert_int_equal(sync_file(f.one), OK);
    assert_int_equal(sync_file(f.two), ERR_IO);
    assert_int_equal(sync_file(f.dir), ERR_IO);
    assert_int_equal(sync_file(f.two), OK);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "x");
}

static void expect_fenced(struct files f)
{
    for (uint32_t i = 0; other(locking(f.one, LOCK_EXCLUSIVE)).err != OK; i++)
        assert_true(i < 2000);
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(f.one), ERR_IO);
    assert_int_equal(w.kept, 2);
    assert_int_equal(w.reason, ERR_LOCK_LOST);
    expect_text(f.dir, "one", "a");
    expect_text(f.dir, "two", "");
}

static void nothing_is_made_under_a_lost_lock(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    expect_fenced(f);
    restart();
    assert_int_equal(call(locking(f.one, LOCK_SHARED)), ERR_LOCK_LOST);
}

static void nor_after_an_unlock_under_a_delegation(void **state)
{
    const struct files f = leave_unsent(9);
    (void)state;
    start_call(locking(f.one, LOCK_NONE));
    for (uint32_t i = 0; other(locking(f.one, LOCK_EXCLUSIVE)).err != OK; i++)
        assert_true(i < 2000 && !w.done);
    w.mute = w.deaf = false;
    for (uint32_t i = 0; !w.done; i++, step(NULL))
        assert_true(i < 2000);
    assert_int_not_equal(w.request.err, OK);
    expect_fenced(f);
}

/* SQLite commits by removing its journal. The next holder would find it, and roll back. */
static void an_unlock_waits_for_a_removal_behind_a_sync(void **state)
{
    const uint64_t dir = make(FS_MKDIR, FS_ROOT_INO, "dir"), db = make(FS_MKNOD, dir, "db");
    (void)state;
    for (uint32_t i = 0; i < 9; i++) /* the last ones under a delegation */
        assert_int_equal(call(locking(db, i % 2 ? LOCK_NONE : LOCK_EXCLUSIVE)), OK);
    make(FS_MKNOD, dir, "db-journal");
    append(db, "a");
    assert_int_equal(sync_file(db), OK);
    assert_int_equal(call(named(FS_UNLINK, dir, "db-journal")), OK);
    assert_int_equal(call(locking(db, LOCK_NONE)), OK);
    set_outage(true);
    assert_int_equal(other(named(FS_LOOKUP, dir, "db-journal")).err, ERR_NOENT);
}

/* The primary has parked a lock request of a dead process until its delegation is returned. That
 * return waits for the changes in the journal, and one of them has the request's slot. */
static void a_request_of_a_dead_process_gives_up_its_slot(void **state)
{
    const struct files f = leave_unsent(9);
    (void)state;
    restart();
    pass(FAILOVER / 4);
    w.loses_claims = true;
    w.token++;
    start_call(locking(f.one, LOCK_NONE));
    pass(FAILOVER / 4);
    assert_false(w.done);
    restart();
    append(f.two, "c");
    append(f.two, "d");
    restart();
    assert_int_equal(sync_file(f.two), OK);
    w.loses_claims = false;
    assert_int_equal(call(locking(f.one, LOCK_NONE)), OK);
    expect_text(f.dir, "two", "bcd");
    assert_int_equal(w.suspensions, 0);
}

/* --- the record of errors --- */

static void each_open_file_hears_of_a_failure_once(void **state)
{
    static struct write_errors errors;
    (void)state;
#define REPORT(ino, file, newest) \
    write_errors_report(&errors, &(struct sync_target){ino, file, newest, false})
    write_errors_note(&errors, 7, ERR_DQUOT);
    assert_int_equal(REPORT(8, 1, 4), ERR_DQUOT);
    assert_int_equal(REPORT(8, 2, 4), OK);
    assert_int_equal(REPORT(7, 3, 4), ERR_DQUOT);
    assert_int_equal(REPORT(7, 3, 4), OK);
    assert_int_equal(REPORT(7, 5, 5), OK);
    assert_int_equal(REPORT(7, 4, 5), ERR_DQUOT);
    for (uint64_t i = 0; i < UINT64_C(2) * WRITE_ERROR_INODES; i++)
        write_errors_note(&errors, 7 + i, ERR_STALE);
    assert_int_equal(REPORT(0, 0, 0), ERR_IO);
    assert_int_equal(REPORT(7, 3, 5), ERR_IO);
    assert_int_equal(REPORT(8, 1, 5), ERR_IO);
    assert_int_equal(REPORT(7, 3, 5), OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, writing_back, end)
#define CRASHES(how)                                                                 \
    {                                                                                \
#how, a_crash_at_any_write_fails_nothing_and_repeats_nothing, how, end, NULL \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_session_is_resumed_whole_before_its_first_use),
        TEST(the_next_mount_sends_the_changes_and_frees_the_locks),
        TEST(after_a_reboot_each_change_is_made_once),
        TEST(an_older_primary_does_not_renew_the_session_of_the_last_boot),
        TEST(after_a_reboot_the_first_sync_waits_for_the_journal),
        TEST(that_sync_also_ends_if_the_journal_is_saved),
        TEST(without_room_a_change_is_written_through),
        TEST(a_large_write_is_journaled_and_sent_from_its_buffer),
        TEST(readers_and_other_names_cost_no_change_and_no_lock),
        TEST(a_suspension_outlives_the_primary),
        TEST(a_file_that_others_changed_is_left_alone),
        TEST(nothing_is_made_under_a_lost_lock),
        TEST(nor_after_an_unlock_under_a_delegation),
        TEST(an_unlock_waits_for_a_removal_behind_a_sync),
        TEST(a_request_of_a_dead_process_gives_up_its_slot),
        cmocka_unit_test(each_open_file_hears_of_a_failure_once),
        CRASHES(writing_back),
        CRASHES(writing_through),
        CRASHES(joining_writes),
        CRASHES(restarting_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
