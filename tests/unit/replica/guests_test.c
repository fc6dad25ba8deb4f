/* SPDX-License-Identifier: MIT
 *
 * Guests: the law of core/replica/clients/guests.c, each part in a schedule by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/replica/clients/guests.h"
#include "manager.h"

#define GUEST     60u
#define BIT(node) (1u << (node))

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    *state = &m;
    return 0;
}

static int set_up_voting(void **state)
{
    static struct manager m;
    manager_new_voting(&m);
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static void say(struct manager *m, uint32_t from, struct message message)
{
    message.guest = true;
    message.session = message.session ? message.session : 7;
    manager_give(m, from, &message);
}

static void ask(struct manager *m, uint32_t from, enum fs_code code, uint64_t serial)
{
    struct message request = {.kind = MESSAGE_REQUEST,
                              .serial = serial,
                              .request.op = {.code = code, .ino = FS_ROOT_INO, .mode = 0755}};
    request.request.op.name = (struct bytes){(const uint8_t *)"name", 4};
    say(m, from, request);
}

static enum err answer(struct manager *m, enum fs_code code)
{
    static uint64_t serial;
    manager_forget(m);
    ask(m, GUEST, code, ++serial);
    manager_pass(m, 10 * MS);
    const struct message *reply = manager_got(m, GUEST, MESSAGE_REPLY);
    assert_non_null(reply);
    assert_int_equal(reply->serial, serial);
    return reply->err;
}

/* GR1 */
static void leaves_nothing_behind(void **state)
{
    struct manager *m = *state;
    struct rm_status before, after;
    struct stamp last = store_last_stamp(m->store);
    rm_status(m->manager, &before);
    say(m, GUEST, (struct message){.kind = MESSAGE_OPEN, .serial = 20});
    assert_int_equal(manager_got(m, GUEST, MESSAGE_OPENED)->session, 10);
    assert_int_equal(manager_got(m, GUEST, MESSAGE_OPENED)->err, OK);
    say(m, GUEST, (struct message){.kind = MESSAGE_RENEW, .session = 10});
    assert_int_equal(manager_got(m, GUEST, MESSAGE_RENEWED)->err, OK);
    assert_int_equal(manager_got(m, GUEST, MESSAGE_RENEWED)->terms.lease.left_ns, 0);
    assert_int_equal(answer(m, FS_GETATTR), OK);
    rm_status(m->manager, &after);
    assert_int_equal(before.sessions, after.sessions);
    assert_int_equal(after.leases, before.leases);
    assert_int_equal(stamp_compare(last, store_last_stamp(m->store)), 0);
}

/* GR2: also whoever names the session of another. */
static void changes_nothing(void **state)
{
    struct manager *m = *state;
    static const enum fs_code changes[] = {FS_MKDIR,   FS_MKNOD,    FS_UNLINK, FS_SETATTR,
                                           FS_WRITE,   FS_SETXATTR, FS_RENAME, FS_LOCK,
                                           FS_RECLAIM, FS_FORMAT,   FS_BEGIN,  FS_COMMIT};
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
        assert_int_equal(answer(m, changes[i]), ERR_READ_ONLY);
    say(m, GUEST, (struct message){.kind = MESSAGE_CLOSE, .session = m->session});
    struct asked member = {.slot = 1, .serial = 1, .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
    assert_int_equal(manager_do(m, &member, NULL), OK);
}

/* GR2: nobody gives anything back for a guest, and a change does not wait for one. */
static void disturbs_nobody(void **state)
{
    struct manager *m = *state;
    struct asked look = {
        .slot = 1, .serial = 1, .caches = true, .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
    struct asked make = {.slot = 2, .serial = 1, .op = {.code = FS_MKDIR, .ino = FS_ROOT_INO}};
    make.op.name = (struct bytes){(const uint8_t *)"new", 3};
    assert_int_equal(manager_do(m, &look, NULL), OK);
    assert_int_equal(answer(m, FS_GETATTR), OK);
    assert_null(manager_got(m, AGENT, MESSAGE_RECALL));
    assert_int_equal(manager_do(m, &make, NULL), OK);
    assert_null(manager_got(m, GUEST, MESSAGE_RECALL));
}

/* GR3: a backup shows what is committed; what is newer than all that it has, others show. */
static void any_copy_answers(void **state)
{
    struct manager *m = *state;
    manager_view(m, m->view.number + 1, 2, BIT(1) | BIT(2) | BIT(3));
    assert_int_equal(answer(m, FS_GETATTR), OK);
    struct message request = {.kind = MESSAGE_REQUEST,
                              .serial = 1000,
                              .request.seen = {.time = UINT64_MAX - 1, .node = 2},
                              .request.op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
    manager_forget(m);
    say(m, GUEST, request);
    assert_non_null(manager_got(m, GUEST, MESSAGE_MOVED));
}

/* Where replicas vote, only the one that leads knows what is committed. */
static void the_leader_of_voters_answers(void **state)
{
    struct manager *m = *state;
    assert_int_equal(answer(m, FS_GETATTR), OK);
}

/* GR4: all that are taken in are answered, however many come at once. */
static void a_crowd_is_bounded(void **state)
{
    struct manager *m = *state;
    uint32_t replies = 0;
    manager_forget(m);
    for (uint64_t serial = 1; serial <= 3 * GUESTS_OF_ONE; serial++)
        ask(m, GUEST, FS_READDIR, serial);
    manager_pass(m, 100 * MS);
    for (uint32_t i = 0; i < m->sent_count; i++)
        replies += m->sent[i].message.kind == MESSAGE_REPLY;
    assert_true(replies >= GUESTS_OF_ONE);
    assert_int_equal(answer(m, FS_GETATTR), OK);
    rm_check(m->manager);
}

int guests_run(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(leaves_nothing_behind, set_up, tear_down),
        cmocka_unit_test_setup_teardown(changes_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(disturbs_nobody, set_up, tear_down),
        cmocka_unit_test_setup_teardown(any_copy_answers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_leader_of_voters_answers, set_up_voting, tear_down),
        cmocka_unit_test_setup_teardown(a_crowd_is_bounded, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
