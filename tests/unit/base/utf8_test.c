/* SPDX-License-Identifier: MIT
 *
 * utf8_test.c: every code point, malformed sequences, and words for a shell.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <unistr.h>

#include "core/base/text.h"
#include "core/base/utf8.h"

static void every_code_point(void **state)
{
    (void)state;
    for (uint32_t code = 0; code <= 0x10ffff; code++) {
        uint8_t bytes[UTF8_MAX];
        uint32_t decoded = 0;
        if (code >= 0xd800 && code <= 0xdfff)
            continue;
        size_t len = (size_t)u8_uctomb(bytes, code, UTF8_MAX);
        bool control = code < 0x20 || (code >= 0x7f && code <= 0x9f);
        assert_int_equal(utf8_decode(bytes, len, &decoded), len);
        assert_int_equal(decoded, code);
        assert_int_equal(utf8_decode(bytes, len - 1, NULL), 0);
        assert_int_equal(utf8_printable(bytes, len), control ? 0 : len);
    }
}

static void malformed(void **state)
{
    static const char *const samples[] = {
        "\x80",     "\xc0\xaf",  "\xe0\x9f\xbf", "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80",
        "\xe2\x82", "\xe2(\xac", "\xff",         "\xf5\x80\x80\x80", "\xed\xa0\x80"};
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        assert_int_equal(utf8_decode(samples[i], UTF8_MAX, NULL), 0);
        assert_false(utf8_valid(samples[i]));
    }
    assert_true(utf8_valid("") && utf8_valid("a\n\xc3\xa9"));
    assert_false(utf8_valid("a\xc3\xa9\xff"));
    assert_int_equal(utf8_count("a\xc3\xa9\xff\xe2\x82\xac"), 4);
}

static void shell_words_are_printable(void **state)
{
    static const char *const samples[][2] = {{"caf\xc3\xa9", "'caf\xc3\xa9'"},
                                             {"caf\xe9", "$'caf\\xe9'"},
                                             {"\xc2\x9bm", "$'\\xc2\\x9bm'"},
                                             {"\xc3\xa9'\n", "$'\xc3\xa9\\x27\\x0a'"}};
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct text text = {0};
        text_add_shell(&text, samples[i][0]);
        assert_string_equal(text_string(&text), samples[i][1]);
        text_free(&text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_code_point),
                                       cmocka_unit_test(malformed),
                                       cmocka_unit_test(shell_words_are_printable)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
