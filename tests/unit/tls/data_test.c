/* SPDX-License-Identifier: MIT
 *
 * data_test.c: data connections: the invariants of io/tls/data.h.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/wire/message.h"
#include "io/tls/data.h"
#include "raw.h"

#define MIB (1u << 20)

static struct end *one, *two;

static uint8_t *message_new(uint32_t kind, size_t len)
{
    uint8_t *data = calloc(1, len);
    struct cursor c = cursor_over(data + 6, 2);
    put_u16(&c, (uint16_t)kind);
    for (size_t i = WIRE_PREFIX; i < len; i++)
        data[i] = (uint8_t)(i * 7 + len);
    return data;
}

static enum err send_kind(struct end *from, uint32_t to, uint32_t kind, size_t len)
{
    uint8_t *data = message_new(kind, len);
    struct env_iov pieces[] = {{data, WIRE_PREFIX}, {data + WIRE_PREFIX, len - WIRE_PREFIX}};
    enum err err = from->net->ops->send(from->net, to, pieces, 2);
    free(data);
    return err;
}

static void on_message(void *ctx, uint32_t from, struct bytes message)
{
    struct end *end = ctx;
    assert_non_null(transport_who(end->t, from));
    for (size_t i = WIRE_PREFIX; i < message.len; i++)
        if (message.data[i] != (uint8_t)(i * 7 + message.len))
            fail_msg("byte %zu of a message of %zu is wrong", i, message.len);
    end->from[end->got] = from;
    end->len[end->got++] = message.len;
}

static struct end *open_end(int which, const char *name, uint32_t self)
{
    struct transport_options options = ends_options(&ends.end[which], name, self);
    options.strangers = true;
    struct end *end = ends_open_with(which, &options);
    end->net->ops->listen(end->net, on_message, end);
    return end;
}

static int open_two(void **state)
{
    ends_begin(state);
    one = open_end(0, "node-1", 1);
    two = open_end(1, "node-2", 2);
    ends_place(one, two, 2);
    return 0;
}

/* Its data connection's number at `two`. */
static uint32_t connect_client(struct end **client)
{
    uint32_t got = two->got;
    *client = open_end(2, "client", 0);
    ends_place(*client, two, 2);
    assert_int_equal(send_kind(*client, 2, MESSAGE_CHUNK_REQUEST, 100), OK);
    ENDS_UNTIL(two->got == got + 1);
    return two->from[got];
}

static void chunk_messages_have_their_own_connection(void **state)
{
    static const size_t lengths[] = {100, MIB, 200, 60000, 70000, 300};
    (void)state;
    for (size_t i = 0; i < 6; i++)
        assert_int_equal(send_kind(one, 2, MESSAGE_CHUNK_REQUEST, lengths[i]), OK);
    ENDS_UNTIL(two->got == 6);
    assert_memory_equal(two->len, lengths, sizeof lengths);
    assert_int_equal(transport_who(two->t, 1)->node, 1);
    assert_int_equal(send_kind(two, 1, MESSAGE_CHUNK_ANSWER, MIB), OK); /* it has no address */
    ENDS_UNTIL(one->got == 1);
    assert_int_equal(ends_status(one).peers + ends_status(two).peers, 0);

    assert_int_equal(send_kind(one, 2, MESSAGE_HEARTBEAT, 100), OK);
    ENDS_UNTIL(two->got == 7);
    assert_int_equal(ends_status(two).peers, 1);
    ENDS_UNTIL(ends_status(two).data_connections == 1 && ends_status(two).bytes_in > MIB);
    ENDS_UNTIL(net_flow_of(one->net, 1).received >= MIB);
    assert_int_equal(send_kind(one, 3, MESSAGE_CHUNK_REQUEST, 100), ERR_UNREACHABLE);
}

static void client_is_answered_on_its_data_connection(void **state)
{
    struct end *client;
    uint32_t peer = connect_client(&client);
    (void)state;
    assert_true(peer >= DATA_GUESTS);
    assert_int_equal(transport_who(two->t, peer)->role, ROLE_CLIENT);
    assert_int_equal(send_kind(two, peer, MESSAGE_RECALL, 100), ERR_UNREACHABLE); /* DC1 */
    assert_int_equal(send_kind(two, peer, MESSAGE_CHUNK_ANSWER, MIB), OK);
    ENDS_UNTIL(client->got == 1);
    assert_int_equal(client->len[0], MIB);
    ends_close(client);
    ENDS_UNTIL(two->lost == 1);
    assert_int_equal(two->lost_peer[0], peer);
    assert_null(transport_who(two->t, peer));
}

static void revocation_ends_and_refuses_it(void **state)
{
    struct end *client;
    uint32_t peer = connect_client(&client);
    (void)state;
    two->revoked = transport_who(two->t, peer)->serial;
    assert_int_equal(transport_renew(two->t, &ends.error), OK);
    ENDS_UNTIL(two->lost == 1 && client->lost == 1);
    assert_int_equal(send_kind(client, 2, MESSAGE_CHUNK_REQUEST, 100), OK);
    ENDS_UNTIL(client->lost == 2);
    ENDS_UNTIL(ends_status(two).refused_certificate == 2);
    assert_int_equal(two->got, 1);
}

/* DC3 */
static void its_end_is_no_loss_of_a_connected_node(void **state)
{
    struct end *client;
    uint32_t peer = connect_client(&client);
    (void)state;
    assert_int_equal(send_kind(client, 2, MESSAGE_RENEW, 100), OK);
    ENDS_UNTIL(two->got == 2 && client->joined == 1);
    transport_drop(two->t, peer);
    ENDS_UNTIL(two->lost == 1);
    ENDS_UNTIL(ends_status(client).broken == 1);
    assert_int_equal(send_kind(client, 2, MESSAGE_CHUNK_REQUEST, 100), OK);
    ENDS_UNTIL(two->got == 3);
    assert_int_equal(send_kind(two, two->from[2], MESSAGE_CHUNK_ANSWER, 100), OK);
    ENDS_UNTIL(client->got == 1);
    assert_int_equal(client->lost, 0);
}

static void closing_sends_what_is_queued(void **state)
{
    (void)state;
    assert_int_equal(send_kind(one, 2, MESSAGE_CHUNK_REQUEST, 100), OK);
    ENDS_UNTIL(two->got == 1);
    assert_int_equal(send_kind(one, 2, MESSAGE_CHUNK_REQUEST, 200), OK);
    ends_close_when_sent(one);
    ENDS_UNTIL(two->got == 2 && two->lost == 1);
}

/* The preamble comes byte by byte. */
static void raw_data_connection(struct raw *raw, const char *name)
{
    static const uint8_t preamble[DATA_PREAMBLE] = {0xfd, 'D', 0, 0};
    raw_connect(raw, two);
    for (size_t i = 0; i < sizeof preamble; i++)
        assert_true(raw_send(raw, preamble + i, 1));
    assert_true(raw_handshake(raw, ends.dir, name));
}

static void other_kinds_strangers_and_rubbish_are_refused(void **state)
{
    struct raw raw;
    uint8_t *chunk = message_new(MESSAGE_CHUNK_REQUEST, 20),
            *renew = message_new(MESSAGE_RENEW, 20);
    (void)state;
    raw_data_connection(&raw, "client");
    assert_true(raw_message(&raw, 20, chunk, 20) && raw_message(&raw, 20, renew, 20));
    raw_until_closed(&raw);
    raw_close(&raw);
    ENDS_UNTIL(two->lost == 1);
    assert_int_equal(two->got, 1);

    raw_data_connection(&raw, NULL);
    raw_until_closed(&raw);
    raw_close(&raw);
    ENDS_UNTIL(ends_status(two).refused_message == 1 && ends_status(two).refused_certificate == 1);
    assert_int_equal(two->joined, 1);

    raw_connect(&raw, two);
    assert_true(raw_send(&raw, "\xfdxyz", 4));
    raw_until_closed(&raw);
    raw_close(&raw);
    assert_int_equal(ends_status(two).refused_handshake, 1);
    free(chunk);
    free(renew);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_two, ends_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(chunk_messages_have_their_own_connection),
        TEST(client_is_answered_on_its_data_connection),
        TEST(revocation_ends_and_refuses_it),
        TEST(its_end_is_no_loss_of_a_connected_node),
        TEST(closing_sends_what_is_queued),
        TEST(other_kinds_strangers_and_rubbish_are_refused),
    };
    return cmocka_run_group_tests_name("data", tests, NULL, NULL);
}
