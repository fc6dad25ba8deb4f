/* SPDX-License-Identifier: MIT
 *
 * upgrade_test.c: what a node may say while others are older than it (versions.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/wire/message.h"
#include "core/wire/versions.h"

#define NEXT (WIRE_CURRENT + 1) /* which has MESSAGE_GREETING */

/* A net of which the test is the other end. */
static struct wire {
    struct net net;
    uint32_t sent;
    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *ctx;
} wire;
static struct versions versions;

static enum err wire_take(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    (void)net, (void)to, (void)pieces, (void)count;
    wire.sent++;
    return OK;
}

static void wire_listen(struct net *net, void (*deliver)(void *, uint32_t, struct bytes), void *ctx)
{
    (void)net;
    wire.deliver = deliver;
    wire.ctx = ctx;
}

static int begin(void **state)
{
    static const struct net_ops ops = {.send = wire_take, .listen = wire_listen};
    (void)state;
    wire = (struct wire){.net = {.ops = &ops, .self = 1}};
    versions_open(&versions, &wire.net, NEXT);
    for (uint32_t node = 1; node <= 3; node++)
        versions_recorded(&versions, node, WIRE_OLDEST);
    return 0;
}

static struct bytes prefix(uint8_t out[WIRE_PREFIX], uint32_t version, uint32_t kind)
{
    struct cursor c = cursor_over(out, WIRE_PREFIX);
    put_u32(&c, 0x57534650);
    put_u16(&c, (uint16_t)version);
    put_u16(&c, (uint16_t)kind);
    put_u32(&c, 0);
    return (struct bytes){out, WIRE_PREFIX};
}

static void hear(uint32_t from, uint32_t version)
{
    uint8_t bytes[WIRE_PREFIX] = {0};
    wire.deliver(wire.ctx, from, prefix(bytes, version, MESSAGE_WHERE));
}

static bool says(uint32_t to, enum message_kind kind)
{
    uint8_t bytes[WIRE_PREFIX] = {0};
    uint32_t before = wire.sent;
    prefix(bytes, NEXT, kind);
    struct env_iov piece = {bytes, sizeof bytes};
    enum err err = versions.net.ops->send(&versions.net, to, &piece, 1);
    assert_int_equal(err, wire.sent > before ? OK : ERR_NOTSUP);
    return err == OK;
}

static void nothing_new_until_all_are_newer(void **state)
{
    (void)state;
    assert_int_equal(versions_common(&versions), WIRE_OLDEST);
    hear(2, NEXT);
    assert_false(says(2, MESSAGE_GREETING)); /* 3 has said nothing */
    hear(3, WIRE_OLDEST);
    assert_false(says(2, MESSAGE_GREETING));
    assert_true(says(2, MESSAGE_HEARTBEAT) && says(3, MESSAGE_HEARTBEAT));
    hear(3, NEXT);
    assert_int_equal(versions_common(&versions), NEXT);
    assert_true(says(2, MESSAGE_GREETING) && says(3, MESSAGE_GREETING));
    hear(3, WIRE_OLDEST); /* it was restored from an older image */
    assert_false(says(2, MESSAGE_GREETING));
}

static void who_was_away_may_be_older(void **state)
{
    (void)state;
    hear(2, NEXT);
    hear(3, NEXT);
    versions_lost(&versions, 3);
    assert_int_equal(versions_common(&versions), NEXT);
    assert_true(says(2, MESSAGE_GREETING));
    assert_false(says(3, MESSAGE_GREETING));
    hear(3, NEXT);
    assert_true(says(3, MESSAGE_GREETING));
}

static void the_registry_counts_until_a_node_speaks(void **state)
{
    (void)state;
    hear(2, NEXT);
    versions_recorded(&versions, 3, NEXT);
    assert_int_equal(versions_common(&versions), NEXT);
    assert_false(says(3, MESSAGE_GREETING)); /* not by itself yet */
    hear(3, WIRE_OLDEST);
    versions_recorded(&versions, 3, NEXT); /* from before */
    assert_int_equal(versions_common(&versions), WIRE_OLDEST);
    versions_recorded(&versions, 1, WIRE_OLDEST); /* this node knows better */
    versions_left(&versions, 3);
    assert_int_equal(versions_common(&versions), NEXT);
}

static void newer_than_this_one(void **state)
{
    (void)state;
    hear(2, NEXT);
    hear(3, NEXT + 2);
    assert_int_equal(versions_common(&versions), NEXT);
    assert_false(versions_may(&versions, 2, NEXT + 1));
}

static void guests_and_too_many(void **state)
{
    (void)state;
    hear(2, NEXT);
    hear(3, NEXT);
    hear(70000, WIRE_OLDEST); /* no node */
    assert_int_equal(versions_common(&versions), NEXT);
    assert_false(says(70000, MESSAGE_GREETING));
    assert_true(says(70000, MESSAGE_ANSWER));
    for (uint32_t node = 4; node < 4 + VERSIONS_NODES; node++)
        versions_recorded(&versions, node, NEXT);
    assert_int_equal(versions_common(&versions), WIRE_OLDEST);
    assert_true(says(3 + VERSIONS_NODES, MESSAGE_WITNESS)); /* of whom nothing is known */
}

static void a_node_that_has_not_reported_gets_the_oldest_kinds(void **state)
{
    (void)state;
    versions_recorded(&versions, 2, WIRE_UNREPORTED);
    assert_int_equal(versions_common(&versions), WIRE_OLDEST);
    assert_true(says(2, MESSAGE_WITNESS) && says(2, MESSAGE_CHUNK_LOAN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(nothing_new_until_all_are_newer, begin),
        cmocka_unit_test_setup(who_was_away_may_be_older, begin),
        cmocka_unit_test_setup(the_registry_counts_until_a_node_speaks, begin),
        cmocka_unit_test_setup(newer_than_this_one, begin),
        cmocka_unit_test_setup(guests_and_too_many, begin),
        cmocka_unit_test_setup(a_node_that_has_not_reported_gets_the_oldest_kinds, begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
