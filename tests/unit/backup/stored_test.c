/* SPDX-License-Identifier: MIT
 *
 * stored_test.c: the keys of backups in S3, and what retention deletes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "core/backup/stored.h"

#define MIB  (UINT64_C(1) << 20)
#define WEEK STORED_ABANDONED_S
#define NAME "000102030405060708090a0b0c0d0e0f/000007-1800000000-0000abcd-00000000.pactfs"

/* A letter for each backup: F full, I increment, D increment that lacks a part; in lower case it
 * is not committed. The i-th began at second i. */
static struct stored_list list_of(const char *letters)
{
    struct stored_list list = {0};
    struct stored last = {0};
    char key[STORED_KEY_MAX];
    for (uint32_t i = 0; letters[i]; i++) {
        const struct stored one = {.number = last.number + 1,
                                   .began_s = i,
                                   .tag = i + 1,
                                   .base = strchr("Ff", letters[i]) ? 0 : last.tag,
                                   .size = MIB + 1};
        assert_true(stored_list_add(&list, stored_part_key(&one, 1, key)));
        if (letters[i] != 'D')
            assert_true(stored_list_add(&list, stored_part_key(&one, 0, key)));
        if (strchr("fi", letters[i]))
            continue;
        assert_true(stored_list_add(&list, stored_commit_key(&one, key)));
        last = one;
    }
    return list;
}

static void test_retention(void **state)
{
    static const struct {
        const char *backups, *expired;
        uint32_t newest, keep;
        uint64_t now_s;
    } rows[] = {
        {"FFFF", "....", 3, 0, 9 * WEEK},   {"FFFF", "xx..", 3, 1, 0},
        {"FFFF", "....", 3, 5, 0},          {"FIIF", "....", 3, 1, 0}, /* OB3 */
        {"FIIFI", "xxx..", 4, 1, 0},        {"FIIFI", ".....", 4, 2, 0},
        {"FFFFF", "x....", 2, 1, 0}, /* later ones do not count */
        {"FFFDI", ".....", 4, 1, 0}, /* OB2 */
        {"FFFi", "....", 3, 1, 9 * WEEK},   {"FFFDIF", "x.....", 5, 2, 0}, /* nor do damaged ones */
        {"FiFFF", "..x..", 4, 1, WEEK + 1},                                /* it may still run */
        {"FiFFF", "xxx..", 4, 1, WEEK + 2}, {"fFiIi", "x.x..", 3, 0, 9 * WEEK},
    };
    (void)state;
    for (size_t r = 0; r < sizeof rows / sizeof *rows; r++) {
        struct stored_list list = list_of(rows[r].backups);
        char expired[8] = "";
        for (uint32_t i = 0; i < list.count; i++)
            if (i == rows[r].newest)
                stored_expire(&list,
                              &(struct retention){list.items[i], rows[r].now_s, rows[r].keep});
        for (uint32_t i = 0; i < list.count; i++)
            expired[i] = list.items[i].expired ? 'x' : '.';
        assert_string_equal(expired, rows[r].expired);
        stored_list_free(&list);
    }
}

static void test_overdue(void **state)
{
    struct stored_list list = list_of("FFi");
    (void)state;
    assert_false(stored_is_overdue(&list, list.items, WEEK - STORED_DAY_S));
    assert_true(stored_is_overdue(&list, list.items, WEEK - STORED_DAY_S + 1));
    assert_false(stored_is_overdue(&list, list.items + 1, 9 * WEEK));
    stored_list_free(&list);
}

static void test_keys(void **state)
{
    static const char *const foreign[] = {"",
                                          "/",
                                          NAME,
                                          NAME "/",
                                          NAME "/0",
                                          NAME "/00000000.bak",
                                          NAME "/size-0",
                                          NAME "/size-01",
                                          NAME "/a/00000000",
                                          "a/" NAME "/00000000"};
    struct stored_list list = {0};
    (void)state;
    for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
        assert_false(stored_list_add(&list, foreign[i]));
    assert_true(stored_list_add(&list, NAME "/size-1048576"));
    assert_false(stored_is_complete(list.items));
    assert_true(stored_list_add(&list, NAME "/00000000"));
    assert_int_equal(stored_chain_length(&list, list.items), 1);
    stored_list_free(&list);
}

static void test_parts(void **state)
{
    static const uint64_t starts[] = {0, 1, 2, 4, 8, 16, 32, 64, 128, 192, 256};
    (void)state;
    for (uint32_t part = 0; part + 1 < sizeof starts / sizeof *starts; part++) {
        assert_int_equal(stored_part_start(part), starts[part] * MIB);
        assert_int_equal(stored_part_at(starts[part] * MIB), part);
        assert_int_equal(stored_part_at(starts[part + 1] * MIB - 1), part);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_retention),
                                       cmocka_unit_test(test_overdue), cmocka_unit_test(test_keys),
                                       cmocka_unit_test(test_parts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
