/* SPDX-License-Identifier: MIT
 *
 * keeping_test.c: the primary takes the snapshots that the contract asks for, and deletes those
 * that are too many.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "manager.h"

#define HOUR   UINT64_C(3600000000000)
#define HOURLY 2u

static uint64_t serial;

static int set_up(void **state)
{
    static struct manager m;
    manager_new_keeping(&m, HOURLY);
    serial = 0;
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

/* Nobody asks for hours: the session ends meanwhile. */
static void pass(struct manager *m, uint64_t ns)
{
    manager_pass(m, ns);
    manager_forget(m);
    m->session = manager_open(m, AGENT, false);
    serial = 0;
}

static enum err ask(struct manager *m, enum fs_code code, const char *name, struct message *reply)
{
    struct asked asked = {.serial = ++serial,
                          .op = {.code = code, .ino = FS_SNAPSHOTS_INO, .length = 300}};
    asked.op.name = bytes_from(name);
    return manager_do(m, &asked, reply);
}

/* How many there are, and of these how many were taken by the schedule. */
static uint32_t count(struct manager *m, uint32_t *scheduled)
{
    struct message reply;
    assert_int_equal(ask(m, FS_READDIR, "", &reply), OK);
    *scheduled = 0;
    for (uint32_t i = 0; i < reply.reply.result.entry_count; i++)
        *scheduled += (reply.reply.result.entries[i].attr.flags & FS_ATTR_SCHEDULED) != 0;
    return reply.reply.result.entry_count;
}

static void take(struct manager *m, uint32_t n)
{
    char name[16];
    for (uint32_t i = 0; i < n; i++) {
        snprintf(name, sizeof name, "s%u", i);
        assert_int_equal(ask(m, FS_MKDIR, name, NULL), OK);
    }
}

static void one_in_each_hour(void **state)
{
    struct manager *m = *state;
    uint32_t scheduled;
    take(m, 3);
    pass(m, HOUR / 30);
    assert_int_equal(count(m, &scheduled), 4);
    assert_int_equal(scheduled, 1);
    for (int i = 0; i < 3; i++)
        pass(m, HOUR);
    assert_int_equal(count(m, &scheduled), 3 + HOURLY); /* KS2 */
    assert_int_equal(scheduled, HOURLY);
    assert_int_equal(m->complaints, 0);
}

/* There are as many as there can be: its own oldest one makes room. */
static void it_goes_on_among_many(void **state)
{
    struct manager *m = *state;
    uint32_t scheduled;
    pass(m, 2 * HOUR);
    take(m, FS_SNAPSHOTS_MAX - HOURLY);
    pass(m, 2 * HOUR);
    assert_int_equal(count(m, &scheduled), FS_SNAPSHOTS_MAX);
    assert_int_equal(scheduled, HOURLY);
    assert_int_equal(ask(m, FS_LOOKUP, "s7", NULL), OK);
    assert_int_equal(m->complaints, 0);
}

static void what_cannot_be_taken_is_said_once(void **state)
{
    struct manager *m = *state;
    uint32_t scheduled;
    pass(m, HOUR / 30);
    count(m, &scheduled);
    take(m, FS_SNAPSHOTS_MAX - scheduled);
    pass(m, HOUR);
    assert_int_equal(m->complaints, 1);
    pass(m, HOUR);
    assert_int_equal(m->complaints, 2);
}

int keeping_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_in_each_hour, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_goes_on_among_many, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_cannot_be_taken_is_said_once, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
