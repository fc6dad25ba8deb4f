/* SPDX-License-Identifier: MIT
 *
 * versions_test.c: versions understand each other: what the newer one adds, the older ignores; what
 * the older lacks, the newer does without.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "core/wire/message.h"
#include "version.h"

#define NEXT (WIRE_CURRENT + 1)

#define CODECS (NEXT - WIRE_OLDEST + 1)

static const struct codec *const codecs[CODECS] = {&codec_6, &codec_7, &codec_8};

/* What the older does not know, it says so of. */
static void all_samples_pass(const struct codec *from, const struct codec *to)
{
    struct arena arena;
    struct bytes bytes;
    unsigned n = 0;
    arena_init(&arena);
    for (; from->encode(n, &arena, &bytes); n++) {
        struct codec_view view = to->decode(n, bytes, &arena);
        bool known = wire_since(message_kind_feature(view.kind)) <= to->version;
        assert_int_equal(view.err, known ? OK : ERR_NOTSUP);
        assert_int_equal(view.version, from->version);
        assert_int_equal(view.same, known);
        assert_int_equal(view.newest, from->version == NEXT && to->version == NEXT ? NEXT : 0);
    }
    assert_true(n > 62);
    arena_free(&arena);
}

static void only_the_next_adds_a_field(void **state)
{
    (void)state;
    struct arena arena;
    struct bytes bytes[CODECS];
    arena_init(&arena);
    for (uint32_t i = 0; i < CODECS; i++) {
        assert_int_equal(codecs[i]->version, WIRE_OLDEST + i);
        assert_true(codecs[i]->encode(0, &arena, &bytes[i]));
    }
    assert_true(bytes[CODECS - 2].len == bytes[0].len && bytes[CODECS - 1].len > bytes[0].len);
    arena_free(&arena);
}

static void each_reads_all(void **state)
{
    (void)state;
    for (uint32_t from = 0; from < CODECS; from++)
        for (uint32_t to = 0; to < CODECS; to++)
            all_samples_pass(codecs[from], codecs[to]);
}

static void the_older_counts_what_it_does_not_know(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena);
    struct bytes greeting = codec_8.greet(&arena);
    for (uint32_t to = 0; to < CODECS; to++) {
        struct codec_view view = codecs[to]->decode(0, greeting, &arena);
        assert_int_equal(view.err, to < CODECS - 1 ? ERR_NOTSUP : OK);
        assert_int_equal(view.version, NEXT);
        assert_int_equal(view.kind, MESSAGE_GREETING);
        assert_int_equal(view.newest, to < CODECS - 1 ? 0 : NEXT);
    }
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_next_adds_a_field),
        cmocka_unit_test(each_reads_all),
        cmocka_unit_test(the_older_counts_what_it_does_not_know),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
