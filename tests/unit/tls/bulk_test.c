/* SPDX-License-Identifier: MIT
 *
 * bulk_test.c: control messages and data on one connection: the invariants of io/tls/bulk.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/env/transfer.h"
#include "core/wire/message.h"
#include "io/tls/frames.h"
#include "raw.h"

#define MIB (1u << 20)

static struct end *one, *two;

static int connect_two(void **state)
{
    ends_begin(state);
    one = ends_open(0, "node-1", 1);
    two = ends_open(1, "node-2", 2);
    ends_connect(one, two, 2);
    two->got = 0;
    return 0;
}

/* Returns its length, by which a heartbeat differs from the others. */
static size_t send_kind(struct end *from, uint32_t to, enum message_kind kind)
{
    struct arena arena;
    struct message message = {.kind = kind};
    if (kind == MESSAGE_HEARTBEAT)
        message.heartbeat.answer_us = 1;
    arena_init(&arena);
    assert_int_equal(wire_send(from->net, to, &message, NULL, 0, &arena), OK);
    size_t len = wire_encode(&message, &arena).len;
    arena_free(&arena);
    return len;
}

static void send_data(struct end *from, uint32_t to, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(ends_send_bytes(from, to, MIB + i), OK);
}

/* B1: the heartbeat does not even wait for the message that has begun to leave. */
static void control_overtakes_and_data_keeps_its_order(void **state)
{
    (void)state;
    send_data(one, 2, 8);
    size_t close_len = send_kind(one, 2, MESSAGE_CLOSE);
    size_t heartbeat_len = send_kind(one, 2, MESSAGE_HEARTBEAT);
    ENDS_UNTIL(two->got == 10);
    assert_int_equal(two->len[0], heartbeat_len);
    for (uint32_t i = 0; i < 8; i++)
        assert_int_equal(two->len[1 + i], MIB + i);
    assert_int_equal(two->len[9], close_len);
}

/* A client with much to read is still heard. */
static void client_is_read_while_its_data_waits(void **state)
{
    (void)state;
    struct end *client = ends_open(2, "client", 0);
    ends_connect(client, two, 2);
    send_data(two, two->from[0], 32);
    send_kind(client, 2, MESSAGE_RENEW);
    ENDS_UNTIL(two->got == 2);
    assert_in_range(client->got, 0, 4);
    ENDS_UNTIL(client->got == 32);
}

static void progress_is_reported(void **state)
{
    (void)state;
    struct transfer answer = transfer_begin(two->net, 1);
    send_data(one, 2, 1);
    struct transfer transfer = transfer_begin(one->net, 2);
    assert_true(transfer_pending(&transfer, one->net));
    assert_false(transfer_advanced(&transfer, one->net));
    assert_false(transfer_answering(&answer, two->net));
    ENDS_UNTIL(transfer_advanced(&transfer, one->net));
    assert_true(transfer_answering(&answer, two->net));
    assert_int_equal(two->got, 0); /* a part of a message counts */
    ENDS_UNTIL(!transfer_pending(&transfer, one->net));
    assert_int_equal(two->got, 1);
    assert_int_equal(net_flow_of(two->net, 1).received, FRAMES_HEAD + MIB);
}

/* B4 */
static void lost_message_is_not_pending(void **state)
{
    (void)state;
    send_data(one, 2, 1);
    struct transfer transfer = transfer_begin(one->net, 2);
    transport_drop(one->t, 2);
    assert_false(transfer_pending(&transfer, one->net));
    ENDS_UNTIL(one->lost == 1);
    assert_int_equal(ends_send(one, 2, "again"), OK);
    ENDS_UNTIL(one->joined == 2);
    send_data(one, 2, 2);
    assert_false(transfer_pending(&transfer, one->net));
}

static void count(void *ctx, uint32_t from, struct bytes message)
{
    (void)from;
    *(uint32_t *)ctx += message.len > MIB;
}

static void send_record(uint64_t serial)
{
    static uint8_t data[MIB];
    struct arena arena;
    const struct message record = {.kind = MESSAGE_RECORD, .serial = serial};
    const struct env_iov payload = {data, sizeof data};
    arena_init(&arena);
    assert_int_equal(wire_send(one->net, 2, &record, &payload, 1, &arena), OK);
    arena_free(&arena);
}

static bool all_arrived(void)
{
    struct net_flow flow = net_flow_of(one->net, 2);
    return flow.arrived == flow.sent;
}

/* B5. With 8 MiB queued, any link counts as slow. */
static void repetition_in_transit_is_dropped(void **state)
{
    (void)state;
    uint32_t records = 0, ahead = 0;
    two->net->ops->listen(two->net, count, &records);
    while (ahead < 8)
        send_record(++ahead);
    send_record(100);
    send_record(100);
    send_record(101);
    ENDS_UNTIL(all_arrived());
    assert_int_equal(records, ahead + 2);
    send_record(100); /* the receiver may have dropped it */
    ENDS_UNTIL(all_arrived());
    assert_int_equal(records, ahead + 3);
}

static void note_length(void *ctx, uint32_t from, struct bytes message)
{
    (void)ctx, (void)from;
    two->len[two->got++] = message.len;
}

static void send_of_volume(uint8_t volume, size_t len)
{
    static uint8_t data[MIB];
    struct arena arena;
    const struct message record = {
        .kind = MESSAGE_RECORD, .volume = {volume}, .payload = {data, len}};
    arena_init(&arena);
    assert_int_equal(wire_send_shared(one->net, 2, &record, &arena), OK);
    arena_free(&arena);
}

/* B1. The third message of volume 2 would exceed what may pass, and the fourth stays behind it. */
static void small_messages_pass_other_volumes(void **state)
{
    (void)state;
    static const size_t expected[] = {6000, 7000, MIB, 1000, 8000, 2000};
    two->net->ops->listen(two->net, note_length, NULL);
    send_of_volume(1, MIB);
    send_of_volume(1, 1000);
    for (size_t len = 6000; len <= 8000; len += 1000)
        send_of_volume(2, len);
    send_of_volume(2, 2000);
    ENDS_UNTIL(two->got == 6);
    for (size_t i = 0; i < 6; i++)
        assert_in_range(two->len[i], expected[i], expected[i] + 100);
}

/* Segments mean nothing to a peer of an earlier version: it gets whole messages. */
static void earlier_version_is_sent_no_segments(void **state)
{
    (void)state;
    struct raw raw;
    uint8_t heads[2][FRAMES_HEAD], expected[FRAMES_HEAD];
    size_t have = 0, got;
    raw_packs = true;
    assert_true(raw_tls(&raw, two, ends.dir, "node-3"));
    raw_packs = false;
    ENDS_UNTIL(transport_who(two->t, 3) != NULL);
    send_data(two, 3, 1);
    while (have < sizeof heads) { /* NOLINT(bugprone-sizeof-expression): it counts bytes */
        uv_run(&ends.loop, UV_RUN_NOWAIT);
        if (SSL_read_ex(raw.ssl, (uint8_t *)heads + have, sizeof heads - have, &got) == 1)
            have += got;
    }
    frames_put_head(expected, MIB);
    assert_memory_equal(heads[1], expected, FRAMES_HEAD); /* behind the welcome */
    assert_int_equal(net_flow_of(two->net, 3).sent, 0);
    raw_close(&raw);
}

static void acknowledging_too_much_ends_the_connection(void **state)
{
    (void)state;
    struct raw raw;
    raw_multiplexes = true;
    assert_true(raw_tls(&raw, two, ends.dir, "client"));
    raw_multiplexes = false;
    assert_true(raw_message(&raw, FRAMES_ACK | 0, "", 0));
    assert_true(raw_message(&raw, 2, "hi", 2));
    ENDS_UNTIL(two->got == 1);
    assert_true(raw_message(&raw, FRAMES_ACK | 1, "", 0));
    raw_until_closed(&raw);
    assert_int_equal(ends_status(two).refused_message, 1);
    raw_close(&raw);
}

static void closing_sends_what_is_queued(void **state)
{
    (void)state;
    send_data(one, 2, 2);
    ends_close_when_sent(one);
    ENDS_UNTIL(two->got == 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, connect_two, ends_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(control_overtakes_and_data_keeps_its_order),
        TEST(client_is_read_while_its_data_waits),
        TEST(progress_is_reported),
        TEST(lost_message_is_not_pending),
        TEST(repetition_in_transit_is_dropped),
        TEST(small_messages_pass_other_volumes),
        TEST(earlier_version_is_sent_no_segments),
        TEST(acknowledging_too_much_ends_the_connection),
        TEST(closing_sends_what_is_queued),
    };
    return cmocka_run_group_tests_name("bulk", tests, NULL, NULL);
}
