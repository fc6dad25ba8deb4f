/* SPDX-License-Identifier: MIT
 *
 * saved_test.c: a text is the same however an editor saved it, and in whatever pieces it comes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/saved.h"
#include "core/base/settings.h"

struct sample {
    const char *raw;
    size_t len;
    const char *plain;
};
#define SAMPLE(raw, plain)          \
    {                               \
        raw, sizeof(raw) - 1, plain \
    }

/* The e with an accent is U+00E9, the clef U+1D11E. */
static const struct sample samples[] = {
    SAMPLE("", ""),
    SAMPLE("a", "a"),
    SAMPLE("a\nb\n", "a\nb\n"),
    SAMPLE("\xef\xbb\xbf"
           "ab",
           "ab"),
    SAMPLE("a\r\nb\r\n", "a\nb\n"),
    SAMPLE("a\rb\r", "a\nb\n"),
    SAMPLE("a\r\r\n\nb", "a\n\n\nb"),
    SAMPLE("caf\xc3\xa9\r", "caf\xc3\xa9\n"),
    SAMPLE("\xff\xfe"
           "a\0\r\0\n\0\xe9\0",
           "a\n\xc3\xa9"),
    SAMPLE("\xfe\xff"
           "\0a\0\r\0b\0\n",
           "a\nb\n"),
    SAMPLE("\xff\xfe\x34\xd8\x1e\xdd", "\xf0\x9d\x84\x9e"),
    SAMPLE("\xff\xfe\x1e\xddx\0", "\xffx"), /* half of a pair: no UTF-8 */
    SAMPLE("\xff\xfe\x34\xd8x\0", "\xff"),
};

/* In pieces of `size`, the first of which has 3 bytes. */
static void in_pieces(const struct sample *sample, size_t size)
{
    uint8_t buf[256];
    struct saved saved = {.form = SAVED_NEW};
    size_t len = 0;
    for (size_t from = 0, n; from < sample->len; from += n) {
        n = from || size > 3 ? size : 3;
        n = n < sample->len - from ? n : sample->len - from;
        len += saved_decode(&saved, (const uint8_t *)sample->raw + from, n, buf + len);
    }
    buf[len] = 0;
    assert_true(saved_whole(&saved));
    assert_string_equal((char *)buf, sample->plain);
}

static void forms(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct text plain = {0};
        struct bytes raw = {(const uint8_t *)samples[i].raw, samples[i].len};
        assert_true(saved_text(raw, &plain));
        assert_string_equal(text_string(&plain), samples[i].plain);
        text_free(&plain);
        for (size_t size = 1; size < 9; size++)
            in_pieces(&samples[i], size);
    }
}

static void ends_in_a_letter(void **state)
{
    (void)state;
    static const struct bytes cut[] = {{(const uint8_t *)"\xff\xfe"
                                                         "a\0b",
                                        5},
                                       {(const uint8_t *)"\xff\xfe\x34\xd8", 4}};
    for (size_t i = 0; i < 2; i++) {
        struct text plain = {0};
        assert_false(saved_text(cut[i], &plain));
        assert_string_equal(text_string(&plain), i ? "" : "a");
        text_free(&plain);
    }
}

static void settings(void **state)
{
    (void)state;
    static const struct sample written[] = {
        SAMPLE("Preset = \"Strong\"\r\n", "preset =  strong \n"),
        SAMPLE("\xff\xfeX\0=\0'\0y\0'\0", "x= y "),
        SAMPLE("l\xc3\xb6kal \xa0 \xc2", "l\xc3\xb6kal \xa0 \xc2"),
    };
    for (size_t i = 0; i < sizeof written / sizeof *written; i++) {
        struct text plain = {0};
        settings_plain((struct bytes){(const uint8_t *)written[i].raw, written[i].len}, &plain);
        assert_string_equal(text_string(&plain), written[i].plain);
        text_free(&plain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forms),
        cmocka_unit_test(ends_in_a_letter),
        cmocka_unit_test(settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
