/* SPDX-License-Identifier: MIT
 *
 * holdings_test.c: which unlinked files an absent client, AGENT, keeps. OTHER stays.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/base/range_set.h"
#include "manager.h"

static uint64_t serial;

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    m.other = manager_open(&m, OTHER, false);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static uint64_t act(struct manager *m, uint32_t who, enum fs_code code, const char *name)
{
    struct message reply;
    const struct asked asked = {
        .serial = ++serial,
        .other = who == OTHER,
        .op = {.code = code, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = S_IFREG | 0644}};
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    return reply.reply.result.attr.ino;
}

static bool exists(struct manager *m, uint64_t ino)
{
    struct object_version version;
    const struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    assert_int_equal(store_get(m->store, key, STAMP_MAX, &version), OK);
    return version.present;
}

/* The client is present for so many times FAILOVER, and has only `open` open; 0: nothing. */
static void attend(struct manager *m, uint32_t who, uint32_t failovers, uint64_t open)
{
    const uint64_t session = who == OTHER ? m->other : m->session;
    uint8_t bytes[RANGE_SET_BYTES];
    struct range_set set = {0};
    range_set_cover(&set, open);
    const struct bytes references = range_set_encode(&set, bytes);
    range_set_free(&set);
    for (uint32_t i = 0; i < 10 * failovers; i++) {
        manager_forget(m);
        manager_give(m, who, &(struct message){.kind = MESSAGE_RENEW, .session = session});
        manager_pass(m, FAILOVER / 10);
        const struct message *holds = manager_got(m, who, MESSAGE_HOLDS);
        if (!holds)
            continue;
        struct message held = {.kind = MESSAGE_HELD, .session = session, .serial = holds->serial};
        held.holds = holds->holds.all_references
                         ? (struct message_holds){.references = references}
                         : (struct message_holds){.inos = &open, .ino_count = 1};
        manager_give(m, who, &held);
    }
}

static void fail_over(struct manager *m)
{
    const uint64_t number = m->view.number;
    manager_view(m, number + 1, 2, 1u << SELF | 1u << 2);
    manager_view(m, number + 2, SELF, 1u << SELF);
    manager_pass(m, FAILOVER);
}

/* OTHER removes the file; does it outlast several rounds? */
static bool is_kept(struct manager *m, const char *name)
{
    const uint64_t ino = act(m, OTHER, FS_UNLINK, name);
    attend(m, OTHER, 8, 0);
    return exists(m, ino);
}

/* Returns the inode of "seen". */
static uint64_t make_old_files(struct manager *m)
{
    act(m, OTHER, FS_MKNOD, "seen");
    act(m, OTHER, FS_MKNOD, "unseen");
    return act(m, AGENT, FS_LOOKUP, "seen");
}

static void keeps_only_seen(struct manager *m)
{
    act(m, OTHER, FS_MKNOD, "new");
    assert_false(is_kept(m, "new"));
    assert_false(is_kept(m, "unseen"));
    assert_true(is_kept(m, "seen"));
}

static void absent_client_keeps_only_files_that_it_knows(void **state)
{
    struct manager *m = *state;
    make_old_files(m);
    act(m, AGENT, FS_MKNOD, "own");
    keeps_only_seen(m);
    assert_true(is_kept(m, "own"));
}

static void holdings_outlast_failovers(void **state)
{
    struct manager *m = *state;
    make_old_files(m);
    attend(m, OTHER, 2, 0);
    fail_over(m);
    fail_over(m);
    keeps_only_seen(m);
}

static void client_reports_to_a_new_primary(void **state)
{
    struct manager *m = *state;
    const uint64_t seen = make_old_files(m);
    fail_over(m);
    attend(m, AGENT, 2, seen);
    keeps_only_seen(m);
}

static void client_that_vanished_with_the_primary_keeps_older_files(void **state)
{
    struct manager *m = *state;
    make_old_files(m);
    fail_over(m);
    act(m, OTHER, FS_MKNOD, "new");
    assert_false(is_kept(m, "new"));
    assert_true(is_kept(m, "seen"));
}

static void return_withdraws_the_record(void **state)
{
    struct manager *m = *state;
    make_old_files(m);
    attend(m, OTHER, 2, 0);
    act(m, AGENT, FS_LOOKUP, "unseen");
    fail_over(m);
    assert_true(is_kept(m, "unseen"));
}

static void client_of_backups_keeps_everything_at_first(void **state)
{
    struct manager *m = *state;
    manager_free(m);
    manager_new_reading(m);
    m->other = manager_open(m, OTHER, false);
    const uint64_t ino = act(m, OTHER, FS_MKNOD, "new");
    assert_true(is_kept(m, "new"));
    attend(m, OTHER, 40, 0);
    assert_false(exists(m, ino));
}

static uint64_t count_existing(struct manager *m, uint64_t first, uint64_t last)
{
    uint64_t count = 0;
    for (uint64_t ino = first; ino <= last; ino++)
        count += exists(m, ino);
    return count;
}

/* More than one question names, and more than ticks could begin. */
static void many_files_are_reclaimed_in_one_round(void **state)
{
    struct manager *m = *state;
    uint64_t first = 0, last = 0;
    for (uint32_t i = 0; i < WIRE_ENTRIES_MAX + 800; i++) {
        manager_forget(m);
        act(m, OTHER, FS_MKNOD, "f");
        last = act(m, OTHER, FS_UNLINK, "f");
        first = first ? first : last;
    }
    assert_int_equal(count_existing(m, first, last), WIRE_ENTRIES_MAX + 800);
    for (uint32_t i = 0; i < 50; i++) {
        manager_forget(m);
        manager_pass(m, FAILOVER / 10);
        for (uint32_t who = AGENT; who <= OTHER; who++) {
            const struct message *holds = manager_got(m, who, MESSAGE_HOLDS);
            if (holds && !holds->holds.all_references)
                manager_give(m, who,
                             &(struct message){.kind = MESSAGE_HELD,
                                               .session = holds->session,
                                               .serial = holds->serial,
                                               .holds = {.inos = &last, .ino_count = 1}});
        }
    }
    assert_int_equal(count_existing(m, first, last), 1);
    assert_true(exists(m, last));
}

/* Both clients renew their sessions until they are asked about unlinked files. */
static uint64_t await_question(struct manager *m)
{
    for (uint32_t i = 0; i < 100; i++) {
        manager_forget(m);
        manager_give(m, AGENT, &(struct message){.kind = MESSAGE_RENEW, .session = m->session});
        manager_give(m, OTHER, &(struct message){.kind = MESSAGE_RENEW, .session = m->other});
        manager_pass(m, FAILOVER / 10);
        const struct message *holds = manager_got(m, AGENT, MESSAGE_HOLDS);
        if (holds && holds->holds.ino_count)
            return holds->serial;
    }
    fail();
    return 0;
}

static void answer_nothing_is_open(struct manager *m, uint32_t who, uint64_t question)
{
    manager_give(m, who,
                 &(struct message){.kind = MESSAGE_HELD,
                                   .session = who == OTHER ? m->other : m->session,
                                   .serial = question});
}

/* The first question named only "unseen". The answer says nothing about "seen". */
static void late_answer_to_an_earlier_primary_does_not_count(void **state)
{
    struct manager *m = *state;
    const uint64_t seen = make_old_files(m);
    act(m, OTHER, FS_UNLINK, "unseen");
    const uint64_t first = await_question(m);
    act(m, OTHER, FS_UNLINK, "seen");
    manager_restart(m);
    const uint64_t second = await_question(m);
    answer_nothing_is_open(m, OTHER, second);
    answer_nothing_is_open(m, AGENT, first);
    manager_pass(m, FAILOVER / 2);
    assert_true(exists(m, seen));
    answer_nothing_is_open(m, AGENT, second);
    manager_pass(m, FAILOVER / 2);
    assert_false(exists(m, seen));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int holdings_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(absent_client_keeps_only_files_that_it_knows),
        TEST(many_files_are_reclaimed_in_one_round),
        TEST(holdings_outlast_failovers),
        TEST(late_answer_to_an_earlier_primary_does_not_count),
        TEST(client_reports_to_a_new_primary),
        TEST(client_that_vanished_with_the_primary_keeps_older_files),
        TEST(return_withdraws_the_record),
        TEST(client_of_backups_keeps_everything_at_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
