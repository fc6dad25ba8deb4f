/* SPDX-License-Identifier: MIT
 *
 * hosted_test.c: transactions that another replica has, at the one that orders all changes: each
 * test is one schedule, by hand, for one law of core/replica/primary_backup/active/hosted.c or
 * work.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/replica/primary_backup/active/hosted.h"
#include "core/txn/carried.h"
#include "manager.h"

#define HOST 2u
#define SLOT 5u

static struct manager m;
static uint64_t session;
static uint8_t seal[ENV_SEAL];
static const struct object_key key = {OBJECT_XATTR, FS_ROOT_INO, 9};

static int set_up(void **state)
{
    (void)state;
    manager_new_hosting(&m);
    struct message open = {.kind = MESSAGE_OPEN, .serial = 100};
    manager_give(&m, AGENT, &open);
    const struct message *opened = manager_got(&m, AGENT, MESSAGE_OPENED);
    assert_non_null(opened);
    session = opened->session;
    memcpy(seal, opened->visit.seal, sizeof seal);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    manager_free(&m);
    return 0;
}

static void reign_anew(void)
{
    uint64_t number = m.view.number;
    manager_view(&m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(&m, number + 2, SELF, 1u << 1);
    manager_pass(&m, FAILOVER);
}

/* The first view of the reign, as the node says it. */
static uint64_t numbers(void)
{
    struct message please = {.kind = MESSAGE_NUMBERS};
    manager_forget(&m);
    manager_give(&m, HOST, &please);
    const struct message *numbered = manager_got(&m, HOST, MESSAGE_NUMBERED);
    assert_non_null(numbered);
    assert_true(numbered->numbered.numbers.from < numbered->numbered.numbers.to);
    return numbered->numbered.term;
}

/* A transaction that has read the version `read` of the object, and writes `text`. */
struct work_of {
    uint64_t serial, reign, number; /* number: of the view that its client knew; 0: this one */
    struct stamp read;
    const char *text;
    bool hurried; /* its client asks who leads, too, after each piece */
};

static struct message reply_to(uint32_t to)
{
    for (uint32_t i = 0; i < 40 && !manager_got(&m, to, MESSAGE_REPLY); i++)
        manager_pass(&m, 5 * MS);
    const struct message *reply = manager_got(&m, to, MESSAGE_REPLY);
    assert_non_null(reply);
    return *reply;
}

static void put_body(uint8_t body[28], uint64_t total, uint64_t at)
{
    struct cursor cur = cursor_over(body, 28);
    put_u64(&cur, 70); /* its number */
    put_u64(&cur, total);
    put_u64(&cur, at);
    put_u32(&cur, 0);
}

static void ask_for_commit(uint64_t serial)
{
    struct message commit = {.kind = MESSAGE_REQUEST,
                             .session = session,
                             .slot = SLOT,
                             .serial = serial,
                             .visit.txn_life = serial,
                             .request.op = {.code = FS_COMMIT, .txn = 70}};
    memcpy(commit.visit.seal, seal, sizeof seal);
    manager_give(&m, AGENT, &commit);
}

/* In pieces of at most `piece` bytes. */
static enum err tell(const struct work_of *work, size_t piece)
{
    struct object_version was = {.stamp = work->read, .present = work->read.time != 0};
    struct carried what = {.numbers = work->reign};
    struct workspace ws;
    uint8_t body[28];
    ws_init(&ws);
    ws_supply(&ws, key, &was);
    assert_int_equal(ws_get(&ws, key, &was), OK);
    ws_put(&ws, key, bytes_from(work->text));
    struct bytes all = carried_pack(&what, &ws);
    manager_forget(&m);
    for (size_t at = 0; at < all.len; at += piece) {
        struct message message = {.kind = MESSAGE_WORK,
                                  .session = session,
                                  .slot = SLOT,
                                  .serial = work->serial,
                                  .number = work->number,
                                  .visit.txn_life = work->serial,
                                  .visit.asker = AGENT};
        put_body(body, all.len, at);
        message.body = (struct bytes){body, sizeof body};
        message.payload =
            (struct bytes){all.data + at, all.len - at < piece ? all.len - at : piece};
        manager_give(&m, HOST, &message);
        assert_true(at + piece >= all.len || manager_got(&m, HOST, MESSAGE_WANTED));
        if (work->hurried && at + piece < all.len) {
            ask_for_commit(work->serial);
            assert_null(manager_got(&m, AGENT, MESSAGE_REPLY));
        }
    }
    free((void *)(uintptr_t)all.data);
    ws_free(&ws);
    struct message reply = reply_to(HOST);
    assert_int_equal(reply.visit.asker, AGENT);
    return reply.err;
}

static struct object_version now_there(void)
{
    struct object_version found;
    assert_int_equal(store_get(m.store, key, STAMP_MAX, &found), OK);
    return found;
}

static bool says(const char *text)
{
    struct object_version found = now_there();
    return found.present && found.value.len == strlen(text) &&
           memcmp(found.value.data, text, found.value.len) == 0;
}

/* HO2 */
static void judged_by_what_it_has_read(void **state)
{
    (void)state;
    assert_int_equal(tell(&(struct work_of){.serial = 1, .text = "one"}, 1000), OK);
    struct stamp first = now_there().stamp;
    assert_int_equal(tell(&(struct work_of){.serial = 2, .text = "late"}, 1000), ERR_ABORTED);
    assert_true(says("one"));
    assert_int_equal(tell(&(struct work_of){.serial = 3, .read = first, .text = "two"}, 10), OK);
    assert_true(says("two"));
}

/* HO3 */
static void takes_effect_once(void **state)
{
    (void)state;
    struct work_of work = {.serial = 1, .text = "one"};
    assert_int_equal(tell(&work, 1000), OK);
    struct stamp first = now_there().stamp;
    assert_int_equal(tell(&work, 1000), OK);
    reign_anew();
    assert_int_equal(tell(&work, 1000), OK);
    assert_int_equal(stamp_compare(now_there().stamp, first), 0);
}

/* HO3: its client has been told that nothing of it has happened. */
static void comes_when_it_was_given_up(void **state)
{
    (void)state;
    manager_forget(&m);
    ask_for_commit(1);
    assert_int_equal(reply_to(AGENT).err, ERR_SNAPSHOT_GONE);
    assert_int_equal(tell(&(struct work_of){.serial = 1, .text = "one"}, 1000), ERR_SNAPSHOT_GONE);
    assert_false(now_there().present);
}

/* A large one takes longer than its client waits for an answer. */
static void asked_for_while_it_comes(void **state)
{
    (void)state;
    struct work_of work = {.serial = 1, .text = "one", .hurried = true};
    assert_int_equal(tell(&work, 10), OK);
    assert_true(says("one"));
}

/* HO4 */
static void has_numbers_of_an_earlier_reign(void **state)
{
    (void)state;
    uint64_t reign = numbers();
    assert_int_equal(tell(&(struct work_of){.serial = 1, .reign = reign, .text = "one"}, 1000), OK);
    struct stamp first = now_there().stamp;
    reign_anew();
    assert_true(numbers() > reign);
    struct work_of late = {.serial = 2, .reign = reign, .read = first, .text = "two"};
    assert_int_equal(tell(&late, 1000), ERR_ABORTED);
    assert_true(says("one"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int hosted_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(judged_by_what_it_has_read),      TEST(takes_effect_once),
        TEST(comes_when_it_was_given_up),      TEST(asked_for_while_it_comes),
        TEST(has_numbers_of_an_earlier_reign),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
