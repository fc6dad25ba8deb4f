/* SPDX-License-Identifier: MIT
 *
 * format_test.c: the commands' formatter writes what snprintf does, but escapes data and keeps it
 * away from edits.
 */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "admin/format.h"

__attribute__((format(printf, 3, 4))) static void expect(const char *wanted, format_edit *edit,
                                                         const char *format, ...)
{
    struct text text = {0};
    va_list arguments;
    va_start(arguments, format);
    format_escaped(&text, edit, format, arguments);
    va_end(arguments);
    assert_string_equal(text_string(&text), wanted);
    text_free(&text);
}

#define AS_SNPRINTF(...)                                    \
    do {                                                    \
        char wanted[256];                                   \
        (void)snprintf(wanted, sizeof wanted, __VA_ARGS__); \
        expect(wanted, NULL, __VA_ARGS__);                  \
    } while (0)

static void conversions(void **state)
{
    char name[] = "name";
    (void)state;
    AS_SNPRINTF("%d %i %u %x %#o %%", INT_MIN, -1, UINT_MAX, 255u, 8u);
    AS_SNPRINTF("%hhd %hu %ld %lld %llu %zu %jd", (signed char)-3, (unsigned short)9, LONG_MIN,
                LLONG_MIN, ULLONG_MAX, SIZE_MAX, INTMAX_MAX);
    AS_SNPRINTF("%5d|%-5d|%05d|%+d|%.3d|%*d|%016llx", 1, 2, 3, 4, 5, -4, 6, 0xabcULL);
    AS_SNPRINTF("%f %.0f %8.2f %g", 1.5, 2.5, 3.14159, 1e-7);
    AS_SNPRINTF("%s|%8s|%-8s|%.2s|%.*s|%*s|%-*s|%c%c", name, name, name, name, 3, name, -6, name, 6,
                "word", 'x', '\n');
}

static void data_is_escaped(void **state)
{
    char name[] = "a\033[m\n\001\xff\xc2\x9b\xc3\xa9";
    (void)state;
    expect("a\\x1b[m\\x0a\\x01\\xff\\xc2\\x9b\xc3\xa9\n", NULL, "%s\n", name);
    expect("\\xc3 \\x1b", NULL, "%.1s %c", name + 9, name[1]);
    expect("\033[1ma\n", NULL, "%s%.1s%s", "\033[1m", name, "\n"); /* literals are the program's */
}

static void capitals(const char *words, struct text *out)
{
    for (; *words; words++)
        text_add(out, "%c", *words >= 'a' && *words <= 'z' ? *words - 'a' + 'A' : *words);
}

static void edits_never_see_data(void **state)
{
    char name[] = "name", empty[] = "";
    (void)state;
    expect("SEE name, OWN name", capitals, "see %s, %s %s%s", name, "own", empty, name);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(conversions),
                                       cmocka_unit_test(data_is_escaped),
                                       cmocka_unit_test(edits_never_see_data)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
