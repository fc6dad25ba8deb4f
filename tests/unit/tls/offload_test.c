/* SPDX-License-Identifier: MIT
 *
 * offload_test.c: connections that are lent to workers: the invariants of io/tls/offload.h. The
 * receiver checks every byte (ends.c).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "ends.h"
#include "io/tls/transport_private.h"
#include "io/uv/mailbox.h"

#define MIB   (1u << 20)
#define AHEAD 8u /* messages under way */

static struct end *one, *two;

static int connect_two(void **state)
{
    ends_begin(state);
    struct transport_options options = ends_options(&ends.end[0], "node-1", 1);
    options.key_records = 100; /* so that workers send key updates */
    one = ends_open_with(0, &options);
    two = ends_open(1, "node-2", 2);
    ends_connect(one, two, 2);
    two->got = 0;
    return 0;
}

static struct conn *conn_of_one(void)
{
    struct conn *conn = peer_conn(one->t, 2);
    assert_non_null(conn);
    return conn;
}

/* Keeps AHEAD messages under way, of which *sent is the count. */
static bool is_lent_under_load(uint32_t *sent)
{
    if (conn_of_one()->lent)
        return true;
    while (*sent < two->got + AHEAD)
        assert_int_equal(ends_send_bytes(one, 2, MIB + (*sent)++), OK);
    return false;
}

/* Returns the number of messages. The window has to grow first. */
static uint32_t send_until_lent(void)
{
    uint32_t sent = 0;
    ENDS_UNTIL(is_lent_under_load(&sent));
    return sent;
}

static void assert_all_arrive(uint32_t sent)
{
    ENDS_UNTIL(two->got >= sent || two->lost);
    assert_true(two->got >= sent);
    for (uint32_t i = 0; i < sent; i++)
        assert_int_equal(two->len[i % MESSAGES], MIB + i);
}

/* OF1, OF3 */
static void both_directions_stay_whole(void **state)
{
    (void)state;
    two->answer = true;
    uint32_t sent = send_until_lent();
    assert_int_equal(ends_send(one, 2, "behind"), OK);
    assert_all_arrive(sent);
    ENDS_UNTIL(one->got == sent + 1 || one->lost);
    assert_string_equal(one->text[sent % MESSAGES], "behind");
    assert_int_equal(one->got_bytes + sizeof "hello" - 1, two->got_bytes);
    assert_true(ends_status(one).bytes_out > one->got_bytes);
}

/* Lends the connection for one message, as if the window and TCP's rate allowed all of it. */
static void send_past_the_window(void)
{
    struct bulk *bulk = &conn_of_one()->bulk;
    assert_int_equal(ends_send_bytes(one, 2, MIB), OK);
    bulk->window = bulk->allowance = UINT64_C(2) * MIB;
    bulk->progress_ms = transport_now(one->t);
    assert_true(bulk_pump(conn_of_one()));
    assert_non_null(conn_of_one()->lent);
}

/* OF2: nobody reads during the job. */
static void full_socket_loses_nothing(void **state)
{
    (void)state;
    const int size = 64 << 10;
    struct conn *conn = conn_of_one();
    assert_int_equal(setsockopt(conn->fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof size), 0);
    send_past_the_window();
    mailbox_run_next(one->t->offload.finished);
    assert_true(conn->sealed.bytes > 0 && conn->plain.bytes > 0);
    assert_all_arrive(1);
}

static void broken_socket_ends_the_connection(void **state)
{
    (void)state;
    assert_int_equal(shutdown(conn_of_one()->fd, SHUT_WR), 0);
    send_past_the_window();
    mailbox_run_next(one->t->offload.finished);
    assert_null(peer_conn(one->t, 2));
    ENDS_UNTIL(one->lost == 1);
    assert_int_equal(ends_status(one).broken, 1);
}

static void closing_sends_what_a_worker_has(void **state)
{
    (void)state;
    uint32_t sent = send_until_lent();
    ends_close_when_sent(one);
    assert_all_arrive(sent);
}

static void dropping_takes_it_back(void **state)
{
    (void)state;
    send_until_lent();
    transport_drop(one->t, 2);
    ENDS_UNTIL(one->lost == 1 && two->lost == 1 && one->t->offload.jobs == 0);
    two->got = 0;
    assert_int_equal(ends_send(one, 2, "again"), OK);
    ENDS_UNTIL(two->got == 1 && one->joined == 2);
    two->got = two->lost = 0;
    assert_all_arrive(send_until_lent());
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, connect_two, ends_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(both_directions_stay_whole),
        TEST(full_socket_loses_nothing),
        TEST(broken_socket_ends_the_connection),
        TEST(closing_sends_what_a_worker_has),
        TEST(dropping_takes_it_back),
    };
    return cmocka_run_group_tests_name("offload", tests, NULL, NULL);
}
