/* SPDX-License-Identifier: MIT
 *
 * io_thread_test.c: the invariants of io/tls/io_thread.h and io/tls/message_buffer.h. The receiver
 * checks every byte (ends.c).
 */
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "core/base/shared_sums.h"
#include "ends.h"
#include "io/tls/transport_private.h"

#define MIB      (1u << 20)
#define NO_PAUSE 1000000u

static struct end *one, *two;
static pthread_t main_thread;

static struct end *open_end(int which, const char *name, uint32_t self)
{
    struct transport_options options = ends_options(&ends.end[which], name, self);
    options.key_records = 100; /* so that threads send and receive key updates */
    options.io_threads = 1;
    options.io_pause_ms = NO_PAUSE;
    return ends_open_with(which, &options);
}

static struct conn *conn_of(const struct end *end)
{
    struct conn *conn = peer_conn(end->t, end == one ? 2 : 1);
    assert_non_null(conn);
    return conn;
}

static void send_some(struct end *from, uint32_t count)
{
    two->got = 0;
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(ends_send_bytes(from, 2, MIB + i), OK);
}

static void assert_all_arrive(const struct end *at, uint32_t count)
{
    ENDS_UNTIL(at->got >= count || at->lost);
    assert_true(at->got >= count);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(at->len[i], MIB + i);
}

static int connect_with_threads(void **state)
{
    ends_begin(state);
    main_thread = pthread_self();
    one = open_end(0, "node-1", 1);
    two = open_end(1, "node-2", 2);
    ends_connect(one, two, 2);
    assert_null(conn_of(one)->io.thread);
    send_some(one, 3);
    assert_all_arrive(two, 3);
    ENDS_UNTIL(conn_of(one)->io.thread && conn_of(two)->io.thread);
    return 0;
}

static void both_directions_stay_whole(void **state)
{
    (void)state;
    two->answer = true;
    send_some(one, 8);
    assert_int_equal(ends_send(one, 2, "behind"), OK);
    assert_all_arrive(one, 8);
    ENDS_UNTIL(one->got == 9);
    assert_string_equal(one->text[8], "behind");
    assert_true(ends_status(one).bytes_out > one->got_bytes);
    assert_true(ends_status(two).bytes_in > one->got_bytes);
}

/* As if the window and TCP's rate allowed all that is queued. */
static void send_past_the_window(void)
{
    struct bulk *bulk = &conn_of(one)->bulk;
    bulk->window = bulk->allowance = UINT64_C(16) * MIB;
    bulk->progress_ms = transport_now(one->t);
    assert_true(bulk_pump(conn_of(one)));
}

/* IO1: nobody reads, so the thread stops inside a chunk, with records that the socket refused. */
static void stopping_at_a_full_socket_loses_nothing(void **state)
{
    (void)state;
    const int size = 32 << 10;
    struct conn *conn = conn_of(one);
    io_thread_stop(conn_of(two));
    assert_int_equal(setsockopt(conn->fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof size), 0);
    send_some(one, 8);
    send_past_the_window();
    while (io_thread_unsent(conn) > 8 * MIB - CIPHER_PUSH / 2)
        sched_yield();
    io_thread_stop(conn);
    assert_all_arrive(two, 8);
}

/* Has the threads change with the loop whenever more has arrived. */
static bool is_echoed_with_changes(uint32_t count, uint64_t *changed_at)
{
    if (conn_of(two)->in.received != *changed_at) {
        *changed_at = conn_of(two)->in.received;
        for (struct end *end = one; end <= two; end++) {
            if (conn_of(end)->io.thread)
                io_thread_stop(conn_of(end));
            else
                io_thread_note(conn_of(end), IO_THREAD_AFTER);
        }
    }
    return one->got == count;
}

/* IO1, IO2 */
static void changing_hands_keeps_the_streams(void **state)
{
    (void)state;
    uint64_t changed_at = 0;
    two->answer = true;
    send_some(one, 16);
    ENDS_UNTIL(is_echoed_with_changes(16, &changed_at));
    assert_all_arrive(one, 16);
    ENDS_UNTIL(net_flow_of(one->net, 2).arrived == net_flow_of(one->net, 2).sent);
}

static struct shared *kept;
static struct bytes kept_bytes;

static void keep_first(void *ctx, uint32_t from, struct bytes message)
{
    (void)ctx, (void)from;
    if (two->got++ > 0)
        return;
    kept = shared_ref(transport_owner(two->t, message));
    kept_bytes = message;
}

static void release_on_loop(struct shared *shared)
{
    assert_true(pthread_equal(pthread_self(), main_thread)); /* IO3 */
    shared->release = NULL;
}

/* MF1 */
static void payloads_cross_by_reference_with_checksums(void **state)
{
    (void)state;
    static uint8_t head[77], data[MIB];
    struct shared owner = {.refs = 1, .release = release_on_loop};
    const struct env_iov pieces[] = {{head, sizeof head}, {data, sizeof data}};
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(i % 251);
    two->net->ops->listen(two->net, keep_first, NULL);
    assert_int_equal(net_send_shared(one->net, 2, pieces, 2, &owner), OK);
    assert_int_equal(owner.refs, 2);
    shared_unref(&owner);
    send_some(one, 4); /* these would reuse a buffer that was not kept */
    ENDS_UNTIL(two->got == 5 && !owner.release);
    const uint8_t *payload = kept_bytes.data + sizeof head;
    assert_memory_equal(payload, data, sizeof data);
    assert_ptr_equal(kept->sums->first, payload);
    assert_int_equal(kept->sums->count, MIB / SHARED_PAGE);
    for (size_t at = 0; at + SHARED_PAGE <= MIB; at += SHARED_PAGE / 2) {
        const uint32_t sum = checksum32(data + at, SHARED_PAGE);
        assert_int_equal(shared_checksum(kept, payload + at, SHARED_PAGE), sum);
        assert_int_equal(shared_checksum(kept, data + at, SHARED_PAGE), sum);
    }
    assert_int_equal(shared_checksum(kept, payload, 100), checksum32(data, 100));
    shared_unref(kept);
}

/* IO5 */
static void a_pause_frees_the_thread_for_another(void **state)
{
    (void)state;
    struct end *client = open_end(2, "client", 0);
    two->got = 0;
    ends_connect(client, two, 2);
    send_some(client, 4);
    assert_all_arrive(two, 4);
    const struct conn *second = peer_conn(two->t, two->from[0]);
    assert_null(second->io.thread);
    conn_of(two)->io.large_ms -= NO_PAUSE;
    turn_due(two->t, 0);
    ENDS_UNTIL(!conn_of(two)->io.thread);
    send_some(client, 4);
    assert_all_arrive(two, 4);
    assert_non_null(second->io.thread);
}

static void too_long_a_message_ends_the_connection(void **state)
{
    (void)state;
    uint8_t head[FRAMES_HEAD];
    frames_put_head(head, MESSAGE_MOST + 1);
    outbox_add(&conn_of(one)->plain, head, sizeof head);
    turn_flush(conn_of(one));
    ENDS_UNTIL(one->lost == 1 && two->lost == 1);
    assert_int_equal(ends_status(two).refused_message, 1);
}

static void broken_socket_ends_the_connection(void **state)
{
    (void)state;
    assert_int_equal(shutdown(conn_of(one)->fd, SHUT_WR), 0);
    send_some(one, 1);
    ENDS_UNTIL(one->lost == 1 && two->lost == 1);
    assert_int_equal(ends_status(one).broken, 1);
    assert_int_equal(one->t->io_threads + two->t->io_threads, 0);
}

static void closing_sends_what_the_thread_has(void **state)
{
    (void)state;
    send_some(one, 4);
    send_past_the_window();
    ends_close_when_sent(one);
    assert_all_arrive(two, 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, connect_with_threads, ends_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(both_directions_stay_whole),
        TEST(stopping_at_a_full_socket_loses_nothing),
        TEST(changing_hands_keeps_the_streams),
        TEST(payloads_cross_by_reference_with_checksums),
        TEST(a_pause_frees_the_thread_for_another),
        TEST(too_long_a_message_ends_the_connection),
        TEST(broken_socket_ends_the_connection),
        TEST(closing_sends_what_the_thread_has),
    };
    return cmocka_run_group_tests_name("io_thread", tests, NULL, NULL);
}
