/* SPDX-License-Identifier: MIT
 *
 * pack_test.c: heads that are packed come back as they were, are short, and say nothing of others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "io/tls/pack.h"
#include "samples.h"

/* Two ends of a connection, and one direction. */
static struct pack_work here, there;
static struct pack_last sent, received;
static struct arena arena;

static int begin(void **state)
{
    (void)state;
    memset(&sent, 0, sizeof sent);
    memset(&received, 0, sizeof received);
    arena_init(&arena);
    return 0;
}

static int end(void **state)
{
    (void)state;
    arena_free(&arena);
    pack_end(&here);
    pack_end(&there);
    return 0;
}

/* Packs, and unpacks from memory that ends where the packed head and `behind` it do. */
static size_t there_and_back(struct bytes head)
{
    static const uint8_t behind[] = "payload";
    struct bytes packed = pack(&here, &sent, head), out;
    uint8_t *copy = malloc(packed.len + sizeof behind);
    INVARIANT(copy);
    memcpy(copy, packed.data, packed.len);
    memcpy(copy + packed.len, behind, sizeof behind);
    struct bytes rest = {copy, packed.len + sizeof behind};
    assert_int_equal(unpack(&there, &received, &rest, &out), OK);
    assert_int_equal(out.len, head.len);
    assert_memory_equal(out.data, head.data, head.len);
    assert_int_equal(rest.len, sizeof behind);
    assert_memory_equal(rest.data, behind, sizeof behind);
    free(copy);
    return packed.len;
}

static void messages_come_back(void **state)
{
    (void)state;
    struct message message;
    for (int round = 0; round < 2; round++)
        for (unsigned n = 0; sample(n, &message); n++) {
            struct bytes head = wire_encode(&message, &arena);
            if (head.len <= PACK_MOST)
                there_and_back(head);
        }
}

static void any_bytes_come_back(void **state)
{
    (void)state;
    struct chance chance;
    chance_seed(&chance, 7);
    static uint8_t head[PACK_MOST];
    for (uint32_t i = 0; i < 3000; i++) {
        size_t len = 1 + chance_below(&chance, i % 10 ? 300 : PACK_MOST);
        uint32_t values = 1 + chance_below(&chance, 256);
        for (size_t k = 0; k < len; k++)
            head[k] = (uint8_t)chance_below(&chance, values);
        assert_in_range(there_and_back((struct bytes){head, len}), 1, PACK_ROOM);
    }
}

static struct bytes lookup(const char *name, uint64_t serial)
{
    const struct message message = {
        .kind = MESSAGE_REQUEST,
        .volume = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16},
        .number = 3,
        .session = UINT64_C(0x123456789abcdef0),
        .serial = serial,
        .request.seen = {UINT64_C(0x66349a0012345000), 2},
        .request.op = {
            .code = FS_LOOKUP, .ino = 77, .name = bytes_from(name), .cred.checked = true}};
    return wire_encode(&message, &arena);
}

static void what_is_usual_is_short(void **state)
{
    (void)state;
    size_t first = there_and_back(lookup("a", 5)), second = there_and_back(lookup("b", 6));
    assert_true(second < first);
    assert_in_range(second, 1, lookup("b", 6).len * 3 / 5);
}

/* Law PK2: a right guess is as long as a wrong one. */
static void names_of_others_do_not_show(void **state)
{
    (void)state;
    size_t len[2];
    for (int i = 0; i < 2; i++) {
        memset(&sent, 0, sizeof sent);
        memset(&received, 0, sizeof received);
        there_and_back(lookup(i ? "salaries-of-2026.ods" : "nothing of the kind.", 5));
        len[i] = there_and_back(lookup("salaries-of-2026.ods", 6));
    }
    assert_int_equal(len[0], len[1]);
}

/* Nor does anything else of what was packed before, but what is kept. */
static void only_what_is_kept_takes_part(void **state)
{
    (void)state;
    static struct pack_work fresh;
    struct chance chance;
    chance_seed(&chance, 11);
    for (uint64_t i = 0; i < 200; i++) {
        char name[9] = {0};
        for (size_t k = 0; k < 8; k++)
            name[k] = (char)('a' + chance_below(&chance, 3));
        struct bytes head = lookup(name, i + 1);
        struct pack_last same = sent;
        struct bytes one = pack(&here, &sent, head), other = pack(&fresh, &same, head);
        assert_int_equal(one.len, other.len);
        assert_memory_equal(one.data, other.data, one.len);
        pack_end(&fresh);
    }
}

static void broken_ones_are_refused(void **state)
{
    (void)state;
    struct chance chance;
    chance_seed(&chance, 9);
    struct bytes packed = pack(&here, &sent, lookup("name", 1)), out;
    for (size_t cut = 0; cut < packed.len; cut++) {
        uint8_t *copy = malloc(cut + 1);
        INVARIANT(copy);
        memcpy(copy + 1, packed.data, cut);
        struct bytes rest = {copy + 1, cut};
        assert_int_equal(unpack(&there, &received, &rest, &out), ERR_DECODE);
        free(copy);
    }
    for (int i = 0; i < 20000; i++) {
        uint8_t copy[64];
        struct bytes rest = {copy, 1 + chance_below(&chance, sizeof copy)};
        for (size_t k = 0; k < rest.len; k++)
            copy[k] = (uint8_t)chance_below(&chance, 256);
        if (unpack(&there, &received, &rest, &out) == OK)
            assert_in_range(out.len, 1, PACK_MOST);
    }
}

/* Whoever changes it has made another protocol, of another name: PACKED_PROTOCOL. */
static void the_text_is_what_it_was(void **state)
{
    (void)state;
    assert_int_equal(checksum64(pack_text, PACK_TEXT, 0), UINT64_C(0x70e5a489f463bcc1));
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        CASE(messages_come_back),           CASE(any_bytes_come_back),
        CASE(what_is_usual_is_short),       CASE(names_of_others_do_not_show),
        CASE(only_what_is_kept_takes_part), CASE(broken_ones_are_refused),
        CASE(the_text_is_what_it_was),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
