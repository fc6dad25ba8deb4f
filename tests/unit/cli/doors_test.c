/* SPDX-License-Identifier: MIT
 *
 * doors_test.c: links open once and in time, sessions end, and there are never more than can be
 * kept.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "dashboard/doors.h"

#define NOW 1000u

static const char *secret(unsigned number)
{
    static char texts[2][SECRET_TEXT]; /* a call may take two */
    static unsigned next;
    char *text = texts[next++ % 2];
    uint8_t bytes[SECRET_BYTES] = {(uint8_t)(number >> 8), (uint8_t)number, 0xab};
    secret_print(bytes, text);
    return text;
}

static void test_once(void **state)
{
    struct doors doors = {0};
    char session[SECRET_TEXT];
    (void)state;
    memcpy(session, secret(7), sizeof session);
    doors_add_link(&doors, NOW, secret(1));
    assert_false(doors_know(&doors, NOW, secret(1)));
    assert_false(doors_enter(&doors, NOW, secret(2), session));
    assert_false(doors_enter(&doors, NOW, "", session));
    assert_true(doors_enter(&doors, NOW, secret(1), session));
    assert_false(doors_enter(&doors, NOW, secret(1), session));
    assert_true(doors_know(&doors, NOW + DOORS_SESSION_S - 1, session));
    assert_false(doors_know(&doors, NOW, ""));
    assert_false(doors_know(&doors, NOW, secret(8)));
    assert_false(doors_know(&doors, NOW + DOORS_SESSION_S, session));
}

static void test_in_time(void **state)
{
    struct doors doors = {0};
    (void)state;
    doors_add_link(&doors, NOW, secret(1));
    assert_true(doors_awaited(&doors, NOW + DOORS_LINK_S - 1));
    assert_false(doors_awaited(&doors, NOW + DOORS_LINK_S));
    assert_false(doors_enter(&doors, NOW + DOORS_LINK_S, secret(1), secret(7)));
}

static void test_close(void **state)
{
    struct doors doors = {0};
    (void)state;
    doors_add_link(&doors, NOW, secret(1));
    doors_add_link(&doors, NOW, secret(2));
    assert_true(doors_enter(&doors, NOW, secret(1), secret(1)));
    doors_close(&doors, NOW);
    assert_false(doors_know(&doors, NOW, secret(1)));
    assert_false(doors_enter(&doors, NOW, secret(2), secret(7)));
    assert_false(doors_awaited(&doors, NOW));
}

static void open_session(struct doors *doors, uint64_t now_s, unsigned number)
{
    doors_add_link(doors, now_s, secret(999));
    assert_true(doors_enter(doors, now_s, secret(999), secret(number)));
}

static void test_why_a_session_has_ended(void **state)
{
    struct doors doors = {0};
    (void)state;
    open_session(&doors, NOW, 1);
    assert_int_equal(doors_watch(&doors, NOW + DOORS_SESSION_S, secret(1)), SESSION_EXPIRED);
    assert_int_equal(doors_watch(&doors, NOW, secret(2)), SESSION_FOREIGN);
    assert_int_equal(doors_watch(&doors, NOW, secret(1)), SESSION_OPEN);
    doors_close(&doors, NOW);
    open_session(&doors, NOW, 2);
    assert_true(doors_owe_news(&doors, NOW + DOORS_WATCH_S - 1));
    assert_false(doors_owe_news(&doors, NOW + DOORS_WATCH_S));
    assert_int_equal(doors_watch(&doors, NOW, secret(1)), SESSION_REVOKED);
    assert_false(doors_owe_news(&doors, NOW));
    for (unsigned i = 1; i <= DOORS_MOST; i++)
        open_session(&doors, NOW + i, 100 + i);
    assert_int_equal(doors_watch(&doors, NOW + DOORS_MOST, secret(2)), SESSION_EXPIRED);
}

static void test_oldest_goes(void **state)
{
    struct doors doors = {0};
    (void)state;
    for (unsigned i = 0; i <= DOORS_MOST; i++)
        doors_add_link(&doors, NOW + i, secret(i));
    assert_false(doors_enter(&doors, NOW + DOORS_MOST, secret(0), secret(900)));
    for (unsigned i = 1; i <= DOORS_MOST; i++)
        assert_true(doors_enter(&doors, NOW + DOORS_MOST, secret(i), secret(900)));
}

static void test_bearer(void **state)
{
    (void)state;
    assert_string_equal(doors_bearer(NULL), "");
    assert_string_equal(doors_bearer("Bearer"), "");
    assert_string_equal(doors_bearer("Basic 12"), "");
    assert_string_equal(doors_bearer("Bearer 12"), "12");
    assert_string_equal(doors_bearer("bearer 12"), "12");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_once),   cmocka_unit_test(test_in_time),
        cmocka_unit_test(test_close),  cmocka_unit_test(test_oldest_goes),
        cmocka_unit_test(test_bearer), cmocka_unit_test(test_why_a_session_has_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
