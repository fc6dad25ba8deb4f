/* SPDX-License-Identifier: MIT
 *
 * direct_test.c: large writes that bypass the page cache, among small ones and reads that use it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/uv/direct.h"
#include "io/uv/files.h"

#define MIB  ((size_t)1 << 20)
#define SIZE (10 * MIB)

static uint8_t expected[SIZE], found[SIZE];
static struct env_file *file;

static int begin(void **state)
{
    char path[] = "/var/tmp/pactfs-direct-XXXXXX";
    (void)state;
    assert_int_equal(close(mkstemp(path)), 0);
    assert_int_equal(posix_file_open(NULL, path, ENV_WRITE, &file), OK);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(posix_file_reserve(file, SIZE), OK);
    return 0;
}

static int end(void **state)
{
    (void)state;
    posix_file_close(file);
    return 0;
}

/* Reading all of the file also fills the cache with pages that the next write outdates. */
static void write_and_compare(size_t offset, size_t len)
{
    uint8_t *at = expected + offset;
    const struct env_iov pieces[] = {{at, 48}, {NULL, 0}, {at + 48, len - 55}, {at + len - 7, 7}};
    size_t got = 0;
    for (size_t i = 0; i < len; i++)
        at[i] = (uint8_t)(at[i] + 1 + i % 251);
    assert_int_equal(posix_file_write(file, offset, pieces, 4), OK);
    assert_int_equal(posix_file_read(file, 0, found, SIZE, &got), OK);
    assert_int_equal(got, SIZE);
    assert_int_equal(memcmp(found, expected, SIZE), 0);
}

static void any_range_changes_only_its_bytes(void **state)
{
    (void)state;
    write_and_compare(4096, 100);
    write_and_compare(4196, 2 * MIB);
    write_and_compare(4196 + 2 * MIB, 100);
    write_and_compare(0, SIZE);
    write_and_compare(4095, 9 * MIB + 2);
    write_and_compare(MIB, 4 * MIB + 1);
    write_and_compare(1, 2 * MIB - 1);
}

static void small_files_stay_in_the_cache(void **state)
{
    struct env_iov pieces[64];
    struct direct_io direct = {0};
    (void)state;
    for (size_t i = 0; i < 64; i++)
        pieces[i] = (struct env_iov){expected, DIRECT_IO_PIECE};
    assert_int_equal(direct_io_write(&direct, posix_file_fd(file), 0, pieces, 64), ERR_AGAIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_range_changes_only_its_bytes),
        cmocka_unit_test(small_files_stay_in_the_cache),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
