/* SPDX-License-Identifier: MIT
 *
 * kept_test.c: which schedules of snapshots there are, and how their snapshots are called; which
 * nodes can keep versions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/contract/contract.h"
#include "core/contract/duration.h"
#include "core/contract/kept.h"

static void schedules(void **state)
{
    (void)state;
    static const char *const good[][2] = {
        {"none", "none"},
        {"hourly*24 daily*7", "hourly*24 daily*7"},
        {"monthly*12  hourly*1", "hourly*1 monthly*12"},
        {"weekly*200", "weekly*200"},
    };
    static const char *const bad[] = {"",         "hourly",          "hourly*0",
                                      "daily*",   "daily*201",       "hourly*24,daily*7",
                                      "yearly*1", "daily*1 none",    "hourly*100 daily*101",
                                      "daily*-1", "daily*7 daily*7", "daily*99999999999999999999"};
    uint32_t counts[KEPT_PERIODS];
    char text[KEPT_TEXT_MAX];
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_true(kept_parse(good[i][0], counts));
        assert_string_equal(kept_print(counts, text), good[i][1]);
        assert_int_equal(kept_any(counts), i > 0);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(kept_parse(bad[i], counts));
}

static void expect_names(uint64_t seconds, const char *const names[KEPT_PERIODS])
{
    char name[KEPT_NAME_MAX];
    for (enum kept_period p = 0; p < KEPT_PERIODS; p++) {
        assert_string_equal(kept_name(p, seconds * DURATION_S, name), names[p]);
        assert_true(kept_is_name(p, name, strlen(name)));
        assert_false(kept_is_name((p + 1) % KEPT_PERIODS, name, strlen(name)));
    }
}

/* As `date -u -d @SECONDS` says. */
static void names(void **state)
{
    (void)state;
    expect_names(1798070400 - 1, (const char *const[]){"hourly-2026-12-23-23", "daily-2026-12-23",
                                                       "weekly-2026-12-21", "monthly-2026-12"});
    expect_names(1709164800 + 3600,
                 (const char *const[]){"hourly-2024-02-29-01", "daily-2024-02-29",
                                       "weekly-2024-02-26", "monthly-2024-02"});
    expect_names(1767225600, (const char *const[]){"hourly-2026-01-01-00", "daily-2026-01-01",
                                                   "weekly-2025-12-29", "monthly-2026-01"});
}

/* Each begins a new one exactly when its name changes, for four years of hours. */
static void numbers(void **state)
{
    (void)state;
    char before[KEPT_PERIODS][KEPT_NAME_MAX], name[KEPT_NAME_MAX];
    uint64_t last[KEPT_PERIODS], first = UINT64_C(1704067200) * DURATION_S;
    for (enum kept_period p = 0; p < KEPT_PERIODS; p++) {
        kept_name(p, first, before[p]);
        last[p] = kept_number(p, first);
    }
    for (uint64_t hour = 1; hour < UINT64_C(24) * 1461; hour++)
        for (enum kept_period p = 0; p < KEPT_PERIODS; p++) {
            uint64_t now = first + hour * DURATION_H, number = kept_number(p, now);
            bool same = strcmp(kept_name(p, now, name), before[p]) == 0;
            assert_int_equal(number, last[p] + !same);
            last[p] = number;
            memcpy(before[p], name, sizeof name);
        }
}

static enum err read_versions(const char *value, struct contract *out)
{
    struct contract_fault fault;
    char text[100];
    int len = snprintf(text, sizeof text, "preset = strong\nversions = %s", value);
    enum err err = contract_parse((struct bytes){(uint8_t *)text, (size_t)len}, out, &fault);
    if (err != OK)
        assert_non_null(strstr(fault.text, strstr(value, "101") ? "'versions = close*100'"
                                                                : "'versions = close*20'"));
    return err;
}

/* Of each file the last ones that a close has made. */
static void last_versions(void **state)
{
    static const char *const bad[] = {"close*0", "close*101", "close*", "close*2x", "write(7d)*20"};
    char text[CONTRACT_PRINT_MAX];
    struct contract c;
    (void)state;
    assert_int_equal(read_versions("close*20", &c), OK);
    assert_true(c.versions == VERSIONS_CLOSE && c.versions_last == 20);
    assert_true(c.versions_ns == 30 * DURATION_D);
    contract_print(&c, text, sizeof text);
    assert_non_null(strstr(text, "close(30d)*20"));
    assert_int_equal(read_versions("close(30d)*20", &c), OK);
    assert_int_equal(c.versions_last, 20);
    assert_int_equal(read_versions("close(1h)", &c), OK);
    assert_int_equal(c.versions_last, 0);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(read_versions(bad[i], &c), ERR_CONTRACT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(schedules),
        cmocka_unit_test(names),
        cmocka_unit_test(numbers),
        cmocka_unit_test(last_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
