/* SPDX-License-Identifier: MIT
 *
 * twins_test.c: a mapping and direct writes change one file, and the mapped pages miss any number
 * of the writes. No byte of either is lost.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "core/client/kernel/twins.h"
#include "core/fs/fs.h"

#define SIZE (3 * (size_t)PAGE_BYTES)

static struct twins twins;
static uint8_t volume[SIZE], pages[SIZE];

static int tear_down(void **state)
{
    (void)state;
    twins_free(&twins);
    memset(volume, 0, SIZE);
    return 0;
}

static void fill(void)
{
    memcpy(pages, volume, SIZE);
    twins_filled(&twins, (struct twins_place){1, 0}, (struct bytes){pages, SIZE});
}

static void write_direct(size_t offset, const char *text)
{
    const struct bytes data = bytes_from(text);
    memcpy(volume + offset, data.data, data.len);
    twins_written(&twins, (struct twins_place){1, offset}, data);
}

static void write_back(void)
{
    memcpy(volume, pages, SIZE);
    twins_merge(&twins, (struct twins_place){1, 0}, volume, SIZE);
}

static void stores_and_writes_both_last(void **state)
{
    const size_t at = PAGE_BYTES - 2;
    (void)state;
    fill();
    write_direct(at, "abcd");
    pages[at + 4] = 'E';
    write_back();
    assert_memory_equal(volume + at, "abcdE", 5);
    write_direct(at + 4, "e");
    pages[at] = 'A';
    write_back();
    assert_memory_equal(volume + at, "Abcde", 5);
    pages[at] = 0;
    write_back();
    assert_memory_equal(volume + at, "\0bcde", 5);
}

static void a_page_that_has_the_write_can_undo_it(void **state)
{
    (void)state;
    fill();
    write_direct(7, "a");
    fill();
    pages[7] = 0;
    write_back();
    assert_int_equal(volume[7], 0);
}

static void a_truncated_write_stays_away(void **state)
{
    (void)state;
    fill();
    write_direct(7, "a");
    twins_forget(&twins, 1);
    write_back();
    assert_int_equal(volume[7], 0);
}

static void the_pages_used_last_stay(void **state)
{
    (void)state;
    fill();
    for (uint64_t i = 0; i < 2 * (uint64_t)TWINS_MOST; i++) {
        twins_filled(&twins, (struct twins_place){2 + i % 3, i * PAGE_BYTES}, bytes_from("x"));
        write_direct(7, "a");
    }
    assert_int_equal(twins.pages.count, TWINS_MOST);
    twins_forget(&twins, 3);
    write_back();
    assert_int_equal(volume[7], 'a');
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(stores_and_writes_both_last),
        TEST(a_page_that_has_the_write_can_undo_it),
        TEST(a_truncated_write_stays_away),
        TEST(the_pages_used_last_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
