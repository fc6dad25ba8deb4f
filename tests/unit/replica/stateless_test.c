/* SPDX-License-Identifier: MIT
 *
 * stateless_test.c: clients of which one replica manager remembers nothing: each test is one
 * schedule, by hand, for one law of core/replica/clients/stateless.c, answers.c or relay.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "manager.h"

#define LEASE   (4 * FAILOVER) /* of a client that is not heard of; then others get its locks */
#define MOMENT  (100 * MS)
#define ANSWERS 8u

struct client {
    uint32_t number;
    uint64_t session, fence, noted;
    uint8_t seal[ENV_SEAL];
};

static struct manager m;
static struct client one, two;

static struct client enter(uint32_t number, uint64_t serial)
{
    struct message open = {.kind = MESSAGE_OPEN, .serial = serial};
    manager_give(&m, number, &open);
    const struct message *opened = manager_got(&m, number, MESSAGE_OPENED);
    assert_non_null(opened);
    struct client client = {.number = number, .session = opened->session};
    memcpy(client.seal, opened->visit.seal, sizeof client.seal);
    return client;
}

static int set_up(void **state)
{
    (void)state;
    manager_new_stateless(&m, ANSWERS);
    one = enter(AGENT, 100);
    two = enter(OTHER, 200);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    manager_free(&m);
    return 0;
}

static struct message said(const struct client *client, enum message_kind kind)
{
    struct message message = {.kind = kind, .session = client->session};
    message.visit.fence = client->fence;
    message.visit.noted = client->noted;
    memcpy(message.visit.seal, client->seal, sizeof client->seal);
    return message;
}

/* What the node answered to `client` last; NULL: nothing in time. */
static const struct message *hear(const struct client *client, enum message_kind kind)
{
    const struct message *got = NULL;
    for (uint32_t i = 0; i < 40 && !got; i++) {
        got = manager_got(&m, client->number, kind);
        if (!got)
            manager_pass(&m, 5 * MS);
    }
    return got;
}

struct request_of {
    uint32_t slot;
    uint64_t serial;
    struct fs_op op;
};

static enum err ask(struct client *client, const struct request_of *request, struct message *out)
{
    struct message message = said(client, MESSAGE_REQUEST);
    message.slot = request->slot;
    message.serial = request->serial;
    message.request.op = request->op;
    manager_forget(&m);
    manager_give(&m, client->number, &message);
    const struct message *reply = hear(client, MESSAGE_REPLY);
    assert_non_null(reply);
    client->noted = reply->visit.noted;
    if (out)
        *out = *reply;
    return reply->err;
}

static struct request_of mkdir_as(uint32_t slot, uint64_t serial, const char *name)
{
    return (struct request_of){slot,
                               serial,
                               {.code = FS_MKDIR,
                                .ino = FS_ROOT_INO,
                                .name = {(const uint8_t *)name, strlen(name)},
                                .mode = 0755,
                                .cred.checked = true}};
}

/* "f" in the root directory, by slot 0 of `one`. */
static uint64_t make_file(void)
{
    struct message reply;
    struct request_of make = mkdir_as(0, 1, "f");
    make.op.code = FS_MKNOD;
    make.op.mode = S_IFREG | 0644;
    assert_int_equal(ask(&one, &make, &reply), OK);
    return reply.reply.result.attr.ino;
}

static void reign_anew(void)
{
    uint64_t number = m.view.number;
    manager_view(&m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(&m, number + 2, SELF, 1u << 1);
    manager_pass(&m, FAILOVER);
}

/* Z1 */
static void who_shows_a_seal_is_known(void **state)
{
    (void)state;
    struct request_of make = mkdir_as(0, 1, "a"), next = mkdir_as(0, 2, "b");
    struct client thief = one;
    memcpy(thief.seal, two.seal, sizeof thief.seal);
    assert_int_equal(ask(&thief, &make, NULL), ERR_SESSION);
    assert_int_equal(ask(&one, &make, NULL), OK);
    manager_restart(&m);
    manager_pass(&m, 2 * FAILOVER);
    assert_int_equal(ask(&one, &next, NULL), OK);
    struct client again = enter(AGENT, 100);
    assert_int_equal(again.session, one.session);
    assert_memory_equal(again.seal, one.seal, sizeof one.seal);
}

/* Z2, N1 */
static void made_once_in_two_reigns(void **state)
{
    (void)state;
    struct message first, again;
    struct request_of make = mkdir_as(3, 1, "a");
    assert_int_equal(ask(&one, &make, &first), OK);
    reign_anew();
    assert_int_equal(ask(&one, &make, &again), OK);
    assert_int_equal(again.reply.result.attr.ino, first.reply.result.attr.ino);
    struct request_of other = mkdir_as(3, 1, "a");
    assert_int_equal(ask(&two, &other, NULL), ERR_EXIST);
}

/* N3 */
static void made_too_long_ago(void **state)
{
    (void)state;
    struct client then = one;
    struct request_of make = mkdir_as(0, 1, "a");
    assert_int_equal(ask(&one, &make, NULL), OK);
    for (uint32_t i = 0; i < ANSWERS; i++) {
        char name[2] = {(char)('b' + i), 0};
        struct request_of more = mkdir_as(i, 1, name);
        assert_int_equal(ask(&two, &more, NULL), OK);
    }
    struct fs_op gone = {.code = FS_RMDIR,
                         .ino = FS_ROOT_INO,
                         .name = {(const uint8_t *)"a", 1},
                         .cred.checked = true};
    assert_int_equal(ask(&two, &(struct request_of){0, 2, gone}, NULL), OK);
    assert_int_equal(ask(&then, &make, NULL), ERR_UNSURE);
    reign_anew();
    then.noted = 0;
    assert_int_equal(ask(&then, &make, NULL), ERR_UNSURE);
    make.serial = 2;
    assert_int_equal(ask(&one, &make, NULL), OK); /* it knows more by now */
}

/* Z7 */
static void open_files_stay_open(void **state)
{
    (void)state;
    struct message reply;
    uint64_t ino = make_file();
    struct fs_op open = {.code = FS_OPEN, .ino = ino, .mask = 4, .cred.uid = 10};
    assert_int_equal(ask(&one, &(struct request_of){1, 1, open}, &reply), OK);
    struct fs_op hide = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE, .cred.checked = true};
    struct fs_op read = {.code = FS_READ, .ino = ino, .length = 4, .cred.uid = 10};
    struct fs_op write = {.code = FS_WRITE, .ino = ino, .cred.uid = 10};
    assert_int_equal(ask(&one, &(struct request_of){0, 2, hide}, NULL), OK);
    assert_int_equal(ask(&one, &(struct request_of){1, 2, read}, NULL), ERR_ACCES);
    read.handle = write.handle = reply.reply.result.handle;
    assert_int_equal(ask(&one, &(struct request_of){2, 1, open}, &reply), ERR_ACCES);
    assert_int_equal(reply.reply.result.handle.rights, 0);
    assert_int_equal(ask(&one, &(struct request_of){1, 3, read}, NULL), OK);
    assert_int_equal(ask(&one, &(struct request_of){1, 4, write}, NULL), ERR_ACCES);
    assert_int_equal(ask(&two, &(struct request_of){1, 1, read}, NULL), ERR_ACCES);
    write.handle.rights = 6;
    assert_int_equal(ask(&one, &(struct request_of){1, 5, write}, NULL), ERR_ACCES);
}

/* --- locks --- */

static struct request_of lock_as(uint32_t slot, uint64_t serial, enum lock_type type)
{
    struct lock lock = {.ino = FS_ROOT_INO, .owner = 1, .last = 9, .type = type};
    return (struct request_of){
        slot, serial, {.code = FS_LOCK, .ino = FS_ROOT_INO, .lock = lock, .cred.checked = true}};
}

static const struct message *renew(const struct client *client)
{
    struct message message = said(client, MESSAGE_RENEW);
    manager_forget(&m);
    manager_give(&m, client->number, &message);
    return manager_got(&m, client->number, MESSAGE_RENEWED);
}

/* Z4, Z6 */
static void changes_rest_on_locks(void **state)
{
    (void)state;
    struct request_of lock = lock_as(0, 1, LOCK_EXCLUSIVE), make = mkdir_as(1, 1, "a");
    manager_pass(&m, LEASE + FAILOVER);
    one.fence = two.fence = 1;
    assert_int_equal(ask(&one, &lock, NULL), OK);
    assert_int_equal(ask(&one, &make, NULL), OK);
    assert_int_equal(ask(&two, &lock, NULL), ERR_HELD);
    for (uint32_t i = 0; i < 8; i++) {
        manager_pass(&m, FAILOVER);
        assert_int_equal(renew(&one)->err, OK);
    }
    lock.serial = 2;
    assert_int_equal(ask(&two, &lock, NULL), ERR_HELD);
    manager_pass(&m, LEASE + MOMENT);
    lock.serial = 3;
    assert_int_equal(ask(&two, &lock, NULL), OK);
    struct request_of late = mkdir_as(1, 2, "b");
    assert_int_equal(ask(&one, &late, NULL), ERR_LOCK_LOST);
    assert_int_equal(renew(&one)->err, ERR_LOCK_LOST);
    one.fence = 0;
    late.serial = 3;
    assert_int_equal(ask(&one, &late, NULL), OK);
}

/* Z5 */
static void locks_are_claimed_in_time(void **state)
{
    (void)state;
    struct request_of lock = lock_as(0, 1, LOCK_EXCLUSIVE), make = mkdir_as(1, 1, "a");
    manager_pass(&m, LEASE + FAILOVER);
    one.fence = two.fence = 1;
    assert_int_equal(ask(&one, &lock, NULL), OK);
    reign_anew();
    assert_int_equal(ask(&two, &lock, NULL), ERR_AGAIN);
    assert_int_equal(ask(&one, &make, NULL), ERR_AGAIN);
    const struct message *renewed = renew(&one);
    assert_int_equal(renewed->err, OK);
    assert_int_equal(renewed->visit.fence, 0); /* it does not have them again yet */
    const struct message *claim = hear(&one, MESSAGE_CLAIM);
    assert_non_null(claim);
    struct message claimed = said(&one, MESSAGE_CLAIMED);
    claimed.serial = claim->serial;
    claimed.claim.locks = &lock.op.lock;
    claimed.claim.lock_count = 1;
    manager_give(&m, one.number, &claimed);
    assert_int_equal(renew(&one)->visit.fence, 1);
    assert_int_equal(ask(&one, &make, NULL), OK);
    for (uint32_t i = 0; i < 5; i++) {
        manager_pass(&m, FAILOVER);
        assert_int_equal(renew(&one)->err, OK);
    }
    lock.serial = 2;
    assert_int_equal(ask(&two, &lock, NULL), ERR_HELD);
}

/* --- files without a name: Z8 --- */

static bool is_there(uint64_t ino)
{
    struct object_version found;
    const struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    assert_int_equal(store_get(m.store, key, STAMP_MAX, &found), OK);
    return found.present;
}

static void removed_files_stay_open(void **state)
{
    (void)state;
    uint64_t ino = make_file();
    struct request_of remove = mkdir_as(0, 2, "f");
    remove.op.code = FS_UNLINK;
    assert_int_equal(ask(&one, &remove, NULL), OK);
    for (uint32_t i = 0; i < 40; i++) {
        manager_pass(&m, FAILOVER / 2);
        assert_int_equal(renew(&one)->err, OK);
        const struct message *holds = manager_got(&m, one.number, MESSAGE_HOLDS);
        if (!holds)
            continue;
        struct message held = said(&one, MESSAGE_HELD);
        held.serial = holds->serial;
        held.holds.inos = holds->holds.inos;
        held.holds.ino_count = holds->holds.ino_count;
        manager_give(&m, one.number, &held);
    }
    assert_true(is_there(ino));
    manager_pass(&m, 2 * LEASE + 2 * FAILOVER);
    assert_false(is_there(ino));
}

/* --- any replica --- */

/* Z9, Z10 */
static void passes_on_what_the_primary_does(void **state)
{
    (void)state;
    struct view view = {.number = m.view.number + 1, .primary = 2};
    struct message request = said(&one, MESSAGE_REQUEST), beat = {.kind = MESSAGE_HEARTBEAT};
    manager_view(&m, view.number, 2, 1u << 1 | 1u << 2);
    beat.heartbeat.view = m.view;
    request.serial = 1;
    request.request.op = mkdir_as(0, 1, "a").op;
    manager_pass(&m, FAILOVER / 4);
    manager_give(&m, 2, &beat);
    manager_forget(&m);
    manager_give(&m, one.number, &request);
    const struct message *passed = manager_got(&m, 2, MESSAGE_REQUEST);
    assert_non_null(passed);
    assert_int_equal(passed->visit.asker, one.number);
    assert_memory_equal(passed->visit.seal, one.seal, sizeof one.seal);
    struct message reply = {.kind = MESSAGE_REPLY, .serial = 1, .visit.asker = one.number};
    manager_give(&m, 2, &reply);
    const struct message *back = manager_got(&m, one.number, MESSAGE_REPLY);
    assert_non_null(back);
    assert_int_equal(back->visit.asker, 0);
    request.visit.asker = 77; /* it has gone round already */
    manager_forget(&m);
    manager_give(&m, 3, &request);
    assert_null(manager_got(&m, 2, MESSAGE_REQUEST));
    assert_non_null(manager_got(&m, 3, MESSAGE_MOVED));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int stateless_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(who_shows_a_seal_is_known), TEST(made_once_in_two_reigns),
        TEST(made_too_long_ago),         TEST(open_files_stay_open),
        TEST(changes_rest_on_locks),     TEST(locks_are_claimed_in_time),
        TEST(removed_files_stay_open),   TEST(passes_on_what_the_primary_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
