/* SPDX-License-Identifier: MIT
 *
 * when_test.c: moments as people write them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "node/mount/time_text.h"

#define MS  UINT64_C(1000000)
#define NOW (UINT64_C(1797845400000) * MS) /* 2026-12-21 09:30 UTC */

static void understands(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        uint64_t ms;
    } good[] = {
        {"2026-12-21 10:30", 1797845400000},
        {"2026-12-21T10:30:00", 1797845400000},
        {"2026-12-21T09:30:00Z", 1797845400000},
        {"2026-12-21 09:30Z", 1797845400000},
        {"2026-12-21 10:30:05.25", 1797845405250},
        {"2026-12-21", 1797807600000},
        {"2026-07-01T12:00", 1782900000000},
        {"2024-02-29 00:00Z", 1709164800000},
        {"2026-12-21T15:00:00+05:30", 1797845400000},
        {"2026-12-21 04:30:00 -0500", 1797845400000},
        {"2026-12-21T11:30+02", 1797845400000},
        {"2026-12-21T10:30:00,500000000+01:00", 1797845400500},
        {"2026-12-21 09:30:00 UTC", 1797845400000},
        {"10m ago", 1797844800000},
        {"2d ago", 1797672600000},
        {"250ms ago", 1797845399750},
        {"@1797845400", 1797845400000},
        {"@1797845400.000000000", 1797845400000},
        {"@12.5", 12500},
    };
    uint64_t ns;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        if (!time_parse(good[i].text, NOW, &ns) || ns != good[i].ms * MS)
            fail_msg("'%s' is taken for %llu", good[i].text, (unsigned long long)(ns / MS));
}

static void refuses(void **state)
{
    (void)state;
    static const char *const bad[] = {
        "",
        "now",
        "yesterday",
        "10m",
        "10 m ago",
        "m ago",
        "10m  ago",
        "10m ago ",
        "1000000h ago",
        "2026-12",
        "2026-13-01",
        "2026-02-29",
        "2026-12-32",
        "2026-12-00",
        "21-12-2026",
        "2026-12-21 ",
        "2026-12-21 24:00",
        "@",
        "@x",
        "@1.",
        "@12345678901",
        "2026-12-21 09:30X",
        "2026-12-21 09:60",
        "1969-12-31",
        "@1.0000000001",
        "2026-12-21 09:30:",
        "2026-12-21T09:30:00+01:60",
        "2026-12-21T09:30:00+25:00",
        "2026-12-21T09:30:00 CET",
    };
    uint64_t ns;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        if (time_parse(bad[i], NOW, &ns))
            fail_msg("'%s' passes", bad[i]);
    /* It must not wrap around: commands refuse it as a time in the future. */
    assert_true(time_parse("9999-01-01", NOW, &ns));
    assert_true(ns > UINT64_MAX - 2000000000u);
}

static void prints(void **state)
{
    (void)state;
    char text[TIME_TEXT_MAX];
    uint64_t ns;
    assert_string_equal(time_print(NOW, text), "2026-12-21 10:30:00+01:00");
    assert_string_equal(time_print(NOW + 1, text), "2026-12-21 10:30:01+01:00");
    assert_true(time_parse(text, NOW, &ns) && ns == NOW + 1000 * MS);
}

static void clocks_change(void **state)
{
    (void)state;
    const uint64_t set_back = 1792890000; /* 2026-10-25 01:00 UTC */
    char text[TIME_TEXT_MAX];
    uint64_t ns;
    for (uint64_t second = set_back - 7200; second < set_back + 7200; second += 600) {
        assert_true(time_parse(time_print_seconds(second, text), NOW, &ns));
        assert_int_equal(ns, second * 1000 * MS);
        text[strlen("2026-10-25 02:30:00")] = 0;
        const bool twice = second >= set_back - 3600 && second < set_back + 3600;
        assert_int_equal(time_parse(text, NOW, &ns), !twice);
        assert_int_equal(ns, second * 1000 * MS);
        assert_int_equal(time_local_fault(text) != NULL, twice);
    }
    assert_non_null(strstr(time_local_fault("2026-10-25 02:30"), "ambiguous"));
    assert_false(time_parse("2026-03-29 02:30", NOW, &ns));
    assert_non_null(strstr(time_local_fault("2026-03-29 02:30"), "does not exist"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(understands),
        cmocka_unit_test(refuses),
        cmocka_unit_test(prints),
        cmocka_unit_test(clocks_change),
    };
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
