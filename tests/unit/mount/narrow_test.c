/* SPDX-License-Identifier: MIT
 *
 * narrow_test.c: the numbers of a mount with ino32, where they would collide.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/fs/fs.h"
#include "io/fuse/narrow.h"
#include "io/os/volume_inode.h"

#define RANGES ((UINT64_C(1) << 20) + 100) /* more than the table holds */

static void a_full_table_gives_no_number_twice(void **state)
{
    struct narrow *narrow = narrow_open(NULL);
    bool *taken = calloc(UINT64_C(1) << 21, sizeof *taken);
    uint32_t wide = 0;
    (void)state;
    for (uint64_t range = 1; range <= RANGES; range++) {
        const uint64_t ino = range << 32 | 7, shown = narrow_inode(narrow, ino);
        assert_int_equal(narrow_inode(narrow, ino + 1), shown + 1);
        if (shown > UINT32_MAX) {
            assert_true(range > RANGES / 10 * 9);
            assert_int_equal(volume_inode(AT_FDCWD, "", 0, shown), ino);
            wide++;
            continue;
        }
        assert_true(shown >= INO32_FIRST && !taken[shown >> 11]);
        taken[shown >> 11] = true;
    }
    assert_true(wide >= 100);
    assert_int_equal(narrow_inode(narrow, FS_ROOT_INO), FS_ROOT_INO);
    free(taken);
    narrow_free(narrow);
}

static void each_offset_leads_to_the_next_entry(void **state)
{
    const uint64_t high = UINT64_C(5) << 33;
    const struct fs_entry entries[] = {
        {.cookie = 1},         {.cookie = 2},         {.cookie = 64},
        {.cookie = high - 1},  {.cookie = high},      {.cookie = high + 1},
        {.cookie = high + 99}, {.cookie = high << 9}, {.cookie = INT64_MAX - 1},
        {.cookie = INT64_MAX}};
    const uint32_t all = sizeof entries / sizeof *entries;
    struct narrow *narrow = narrow_open(NULL);
    (void)state;
    for (uint32_t count = 1; count <= all; count++) {
        const struct fs_result part = {
            .entries = entries, .entry_count = count, .end = count == all};
        assert_in_range(narrow_entries(narrow, &part), part.end ? all : 1, count);
        for (uint32_t i = 0; i < count; i++) {
            const uint64_t offset = narrow_offset(narrow, &part, i);
            assert_in_range(offset, 1, INT32_MAX);
            assert_in_range(narrow_cookie(narrow, offset), entries[i].cookie,
                            i + 1 < all ? entries[i + 1].cookie - 1 : INT64_MAX);
        }
    }
    narrow_free(narrow);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_full_table_gives_no_number_twice),
                                       cmocka_unit_test(each_offset_leads_to_the_next_entry)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
