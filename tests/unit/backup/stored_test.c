/* SPDX-License-Identifier: MIT
 *
 * stored_test.c: the keys of backups in S3, and what retention deletes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "core/backup/resume.h"
#include "core/backup/stored.h"

#define MIB  (UINT64_C(1) << 20)
#define WEEK STORED_ABANDONED_S
#define NAME "000102030405060708090a0b0c0d0e0f/000007-1800000000-0000abcd-00000000.pactfs"

static void add(struct stored_list *list, const struct stored *one, struct stored_object object)
{
    char key[STORED_KEY_MAX];
    assert_true(stored_list_add(list, stored_key(one, &object, key)));
}

/* A letter for each backup: F full, I increment, D increment that lacks a part, S increment that
 * holds a snapshot, R increment that resumes the one before; in lower case it is not committed. The
 * i-th began at second i. */
static struct stored_list list_of(const char *letters)
{
    struct stored_list list = {0};
    struct stored last = {0};
    for (uint32_t i = 0; letters[i]; i++) {
        const struct stored one = {.number = last.number + 1,
                                   .began_s = i,
                                   .tag = i + 1,
                                   .base = strchr("Ff", letters[i]) ? 0 : last.tag};
        add(&list, &one, (struct stored_object){.kind = STORED_CLAIM});
        add(&list, &one, (struct stored_object){.kind = STORED_PART, .offset = MIB, .length = 1});
        add(&list, &one,
            (struct stored_object){.kind = STORED_CHECKPOINT, .offset = MIB, .length = 9});
        if (letters[i] != 'D')
            add(&list, &one, (struct stored_object){.kind = STORED_PART, .length = MIB});
        if (strchr("Rr", letters[i]))
            add(&list, &one,
                (struct stored_object){.kind = STORED_RESUMES, .offset = MIB, .tag = i});
        if (strchr("fir", letters[i]))
            continue;
        add(&list, &one,
            (struct stored_object){.kind = letters[i] == 'S' ? STORED_SNAPSHOT : STORED_COMMIT,
                                   .offset = MIB + 1});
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
        {"FiirR", ".x...", 4, 0, 9 * WEEK}, {"FiRFF", "xxx..", 4, 1, 9 * WEEK},
        {"FFFSSI", "x.....", 5, 2, 0}, /* snapshots do not count */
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

static void test_abandoning(void **state)
{
    struct stored_list list = list_of("FiRiirr");
    (void)state;
    assert_int_equal(stored_abandon(&list, &list.items[5], 0), 2);
    assert_true(list.items[3].expired && list.items[6].expired);
    assert_int_equal(stored_abandon(&list, NULL, 0), 4);
    stored_list_free(&list);
    assert_true(stored_list_add(&list, NAME "/00000000")); /* its writer checks no claim */
    assert_int_equal(stored_abandon(&list, NULL, 1800000000 + WEEK), 0);
    assert_int_equal(stored_abandon(&list, NULL, 1800000001 + WEEK), 1);
    stored_list_free(&list);
}

static void test_resumed_data(void **state)
{
    struct resume resume = {.count = 0};
    const uint64_t unread = 3;
    (void)state;
    assert_true(resume_add(&resume, &(struct backup_begin){.at = 20, .reached = {5, 4096, 10}},
                           &unread, 1));
    assert_true(
        resume_add(&resume, &(struct backup_begin){.at = 10, .reached = {7, 8192, 90}}, NULL, 0));
    assert_int_equal(resume_state_of(&resume, 5, 4095), 20);
    assert_int_equal(resume_state_of(&resume, 5, 4096), 10);
    assert_int_equal(resume_state_of(&resume, unread, 0), 10);
    assert_int_equal(resume_state_of(&resume, 7, 8192), 0);
    assert_true(resume_is_worthwhile(&resume, 50) && !resume_is_worthwhile(&resume, 49));
    resume_clear(&resume);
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
                                          NAME "/size-1.0",
                                          NAME "/claims",
                                          NAME "/000000000000000-0",
                                          NAME "/a/00000000",
                                          "a/" NAME "/00000000"};
    struct stored_list list = {0};
    (void)state;
    for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
        assert_false(stored_list_add(&list, foreign[i]));
    assert_true(stored_list_add(&list, NAME "/size-1048576"));
    assert_false(stored_is_complete(&list, list.items));
    assert_true(stored_list_add(&list, NAME "/00000000"));
    assert_int_equal(stored_chain_length(&list, list.items), 1);
    stored_list_free(&list);
}

static void test_parts(void **state)
{
    static const uint64_t starts[] = {0, 1, 2, 4, 8, 16, 32, 64, 128, 192, 256};
    struct stored_list list = {0};
    struct stored_object object;
    char key[STORED_KEY_MAX];
    (void)state;
    for (uint32_t part = 0; part + 1 < sizeof starts / sizeof *starts; part++) {
        snprintf(key, sizeof key, NAME "/%08u", part);
        assert_true(stored_list_add(&list, key));
        assert_int_equal(stored_extent(list.items), starts[part + 1] * MIB);
    }
    stored_list_free(&list);
    assert_true(stored_list_add(&list, NAME "/000000000000000-5.2"));
    assert_true(stored_list_add(&list, NAME "/000000000000000-5"));
    assert_true(stored_part_at(list.items, 4, &object) && object.attempt == 2); /* OB5 */
    assert_false(stored_part_at(list.items, 5, &object));
    stored_list_free(&list);
    assert_int_equal(stored_part_size(0, 0), MIB);
    assert_int_equal(stored_part_size(80 * MIB, 99 * MIB), 10 * MIB);
    assert_int_equal(stored_part_size(9999 * MIB, MIB), 15 * MIB);
    assert_int_equal(stored_part_size(9999 * MIB, 99 * MIB), STORED_PART_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_retention),
                                       cmocka_unit_test(test_abandoning),
                                       cmocka_unit_test(test_resumed_data),
                                       cmocka_unit_test(test_keys), cmocka_unit_test(test_parts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
