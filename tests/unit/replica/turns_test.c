/* SPDX-License-Identifier: MIT
 *
 * turns_test.c: changes that are answered before they are made: J1 to J4 of
 * core/replica/clients/write_back.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "manager.h"

#define HEARTBEAT (FAILOVER / 10)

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

static struct asked mkdir_behind(uint64_t serial, const char *name, uint64_t sequence)
{
    struct asked asked = {.slot = 1,
                          .serial = serial,
                          .op = {.code = FS_MKDIR,
                                 .ino = FS_ROOT_INO,
                                 .mode = 0755,
                                 .name = {(const uint8_t *)name, strlen(name)}}};
    asked.caches = true;
    asked.behind = (struct message_behind){.able = true, .first = 1, .sequence = sequence};
    asked.behind.after = sequence ? sequence - 1 : 0;
    return asked;
}

/* OTHER has a session as ever; AGENT may be ahead, and has an exclusive lease on the root. */
static void be_ahead(struct manager *m)
{
    struct asked first = mkdir_behind(1, "a", 0);
    struct message reply;
    m->other = manager_open(m, OTHER, false);
    m->session = manager_open(m, AGENT, true);
    assert_int_equal(manager_do(m, &first, &reply), OK);
    assert_true(reply.reply.lease.exclusive);
}

static struct asked list_of_other(uint64_t serial)
{
    return (struct asked){
        .serial = serial, .other = true, .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO}};
}

/* J11 */
static void failed_change_keeps_its_turn_until_its_client_knows(void **state)
{
    struct manager *m = *state;
    const struct asked failing = mkdir_behind(2, "a", 1);
    const struct asked look = {.serial = 1,
                               .op = {.code = FS_GETATTR, .ino = FS_ROOT_INO},
                               .behind = {.able = true, .first = 1, .after = 1}};
    struct message renew = {.kind = MESSAGE_RENEW,
                            .renew.behind = {.able = true, .first = 2, .sequence = 1}};
    struct message reply;
    be_ahead(m);
    assert_int_equal(manager_do(m, &failing, NULL), ERR_EXIST);
    manager_ask(m, &failing); /* as if the reply were lost */
    manager_ask(m, &look);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &look, &reply));
    renew.session = m->session;
    manager_give(m, AGENT, &renew);
    manager_pass(m, 10 * MS);
    assert_true(manager_reply(m, &look, &reply));
}

static void reader_waits_for_who_is_ahead(void **state)
{
    struct manager *m = *state;
    struct asked look = list_of_other(1);
    struct message reply;
    be_ahead(m);
    manager_forget(m);
    manager_ask(m, &look);
    manager_pass(m, 50 * MS);
    assert_false(manager_reply(m, &look, &reply));
    manager_give_back(m);
    manager_pass(m, 10 * MS);
    assert_true(manager_reply(m, &look, &reply));
}

static void made_in_their_turn(void **state)
{
    struct manager *m = *state;
    struct asked second = mkdir_behind(2, "b/", 2), first = mkdir_behind(1, "b", 1);
    struct message reply;
    be_ahead(m);
    second.slot = 2;
    first.slot = 3;
    second.op.name.len = 1; /* the same name */
    manager_forget(m);
    manager_ask(m, &second);
    manager_pass(m, 10 * MS);
    manager_ask(m, &first);
    manager_pass(m, 20 * MS);
    assert_true(manager_reply(m, &first, &reply));
    assert_int_equal(reply.err, OK);
    assert_true(manager_reply(m, &second, &reply));
    assert_int_equal(reply.err, ERR_EXIST);
}

/* One before it never came, and its agent does not wait for either of them any more. */
static void given_up_before_its_turn(void **state)
{
    struct manager *m = *state;
    struct asked second = mkdir_behind(2, "b", 2);
    struct message reply, renew = {.kind = MESSAGE_RENEW,
                                   .renew.caches = true,
                                   .renew.behind = {.able = true, .first = 3}};
    be_ahead(m);
    second.slot = 2;
    manager_forget(m);
    manager_ask(m, &second);
    manager_pass(m, 10 * MS);
    assert_false(manager_reply(m, &second, &reply));
    renew.session = m->session;
    manager_give(m, AGENT, &renew);
    manager_pass(m, 10 * MS);
    assert_true(manager_reply(m, &second, &reply));
    assert_int_equal(reply.err, ERR_ABORTED);
}

static void new_reign_waits_for_who_was_ahead(void **state)
{
    struct manager *m = *state;
    struct asked look = list_of_other(1), change = mkdir_behind(1, "c", 1);
    struct message reply;
    be_ahead(m);
    manager_view(m, m->view.number + 1, 2, 1u << SELF | 1u << 2);
    manager_view(m, m->view.number + 1, SELF, 1u << SELF);
    manager_pass(m, HEARTBEAT);
    manager_forget(m);
    manager_ask(m, &look);
    manager_pass(m, HEARTBEAT);
    assert_false(manager_reply(m, &look, &reply));
    struct message renew = {.kind = MESSAGE_RENEW, .session = m->session, .renew.caches = true};
    manager_give(m, AGENT, &renew);
    const struct message *renewed = manager_got(m, AGENT, MESSAGE_RENEWED);
    assert_non_null(renewed);
    renew.renew.epoch = renewed->terms.lease.epoch;
    renew.renew.behind = (struct message_behind){.able = true, .sequence = 1, .first = 1};
    manager_give(m, AGENT, &renew);
    manager_pass(m, HEARTBEAT / 4);
    assert_false(manager_reply(m, &look, &reply)); /* it said that it has answered one more */
    change.slot = 2;
    manager_ask(m, &change);
    manager_pass(m, HEARTBEAT / 4);
    if (manager_got(m, AGENT, MESSAGE_RECALL))
        manager_give_back(m); /* what it made is exclusively its own again */
    manager_pass(m, HEARTBEAT / 4);
    assert_true(manager_reply(m, &look, &reply));
    assert_int_equal(reply.reply.result.attr.nlink, 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int turns_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reader_waits_for_who_is_ahead),
        TEST(failed_change_keeps_its_turn_until_its_client_knows),
        TEST(made_in_their_turn),
        TEST(given_up_before_its_turn),
        TEST(new_reign_waits_for_who_was_ahead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
