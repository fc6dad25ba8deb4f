/* SPDX-License-Identifier: MIT
 *
 * mixed_test.c: a node of an earlier version wants to have a replica.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/fs/quota.h"
#include "manager.h"

#define JOINS        2u
#define KNOWS_LIMITS 2u /* version of the wire */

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

static void join(struct manager *m, uint32_t version)
{
    struct rm_status status;
    rm_status(m->manager, &status);
    struct message join = {.kind = MESSAGE_JOIN,
                           .position.last = status.last,
                           .position.durable = status.last,
                           .position.whole = true,
                           .version = version};
    m->alive[JOINS] = true;
    m->has[JOINS] = status.last;
    manager_give(m, JOINS, &join);
    manager_pass(m, FAILOVER / 10);
}

/* It does not count what anybody uses, and would be the primary one day. */
static void who_knows_no_limits_does_not_join(void **state)
{
    struct manager *m = *state;
    struct asked limit = {.serial = 1,
                          .op = {.code = FS_SETXATTR,
                                 .ino = FS_ROOT_INO,
                                 .name = bytes_from(QUOTA_ATTRIBUTE),
                                 .value = bytes_from("bytes=1073741824"),
                                 .cred = {.checked = true}}};
    assert_int_equal(manager_do(m, &limit, NULL), OK);
    join(m, KNOWS_LIMITS - 1);
    assert_false(view_has(&m->proposed, JOINS));
    join(m, KNOWS_LIMITS);
    assert_true(view_has(&m->proposed, JOINS));
}

int mixed_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_knows_no_limits_does_not_join, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
