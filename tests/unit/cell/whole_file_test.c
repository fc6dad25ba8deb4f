/* SPDX-License-Identifier: MIT
 *
 * whole_file_test.c: a read that fails gives neither text nor a length, and writers do not mix.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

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

static bool is_written_whole(const char *path, const char *text)
{
    struct store_error error;
    if (whole_file_write(path, bytes_from(text), 0600, &error) != OK)
        return false;
    char *found = whole_file_read(path, NULL);
    bool whole = found && (strcmp(found, "a longer text") == 0 || strcmp(found, "short") == 0);
    free(found);
    return whole;
}

/* As the mounts of one home write its cell.json. */
static void two_processes_write_at_once(void **state)
{
    char folder[] = "/tmp/pactfs-whole-XXXXXX", path[64];
    bool whole = true;
    int status;
    (void)state;
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/file", folder);
    pid_t child = fork();
    assert_true(child >= 0);
    for (int round = 0; round < 100 && whole; round++)
        whole = is_written_whole(path, child ? "a longer text" : "short");
    if (!child)
        _exit(!whole);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(folder), 0); /* no draft is left */
    assert_true(whole);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_open_fails), cmocka_unit_test(the_first_read_fails),
        cmocka_unit_test(it_fails_after_some_bytes), cmocka_unit_test(two_processes_write_at_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
