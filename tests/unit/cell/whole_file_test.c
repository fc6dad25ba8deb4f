/* SPDX-License-Identifier: MIT
 *
 * whole_file_test.c: a read that fails gives neither text nor a length.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>

#include "io/whole_file.h"

static void expect_failure(const char *path, int number)
{
    size_t len = 1;
    char *text = whole_file_read(path, &len);
    assert_int_equal(errno, number);
    assert_null(text);
    assert_int_equal(len, 0);
    free(text);
}

static void the_open_fails(void **state)
{
    (void)state;
    expect_failure("/dev/null/file", ENOTDIR);
}

static void the_first_read_fails(void **state)
{
    (void)state;
    expect_failure(".", EISDIR);
}

static void it_fails_after_some_bytes(void **state)
{
    (void)state;
    expect_failure("/dev/zero", EFBIG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_open_fails),
                                       cmocka_unit_test(the_first_read_fails),
                                       cmocka_unit_test(it_fails_after_some_bytes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
