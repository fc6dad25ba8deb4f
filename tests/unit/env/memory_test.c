/* SPDX-License-Identifier: MIT
 *
 * memory_test.c: the size of a process's memory budget, and how its parts share it.
 */
#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "io/os/memory.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static void put(const char *root, const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)st, (void)type, (void)walk;
    return remove(path);
}

static void the_default_follows_machine_and_cgroup(void **state)
{
    char root[] = "/tmp/pactfs-memory-XXXXXX";
    (void)state;
    assert_non_null(mkdtemp(root));
    assert_int_equal(memory_default(64 * GIB, root), GIB);
    assert_int_equal(memory_default(GIB, root), 32 * MIB);
    put(root, "proc/self/cgroup", "0::/slice/service\n");
    put(root, "sys/fs/cgroup/slice/service/memory.max", "max\n");
    assert_int_equal(memory_default(64 * GIB, root), GIB);
    put(root, "sys/fs/cgroup/slice/memory.max", "1073741824\n");
    assert_int_equal(memory_default(64 * GIB, root), 128 * MIB);
    put(root, "sys/fs/cgroup/slice/service/memory.high", "536870912\n");
    assert_int_equal(memory_default(64 * GIB, root), 64 * MIB);
    put(root, "sys/fs/cgroup/slice/memory.high", "268435456\n");
    assert_int_equal(memory_default(64 * GIB, root), 32 * MIB);
    put(root, "proc/self/cgroup", "5:cpu:/other\nnonsense\n4:memory:/docker/unseen\n0::/\n");
    put(root, "sys/fs/cgroup/memory/memory.limit_in_bytes", "134217728\n");
    assert_int_equal(memory_default(64 * GIB, root), 16 * MIB);
    assert_int_equal(nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void parts_share_the_budget(void **state)
{
    struct store_error error = {""};
    (void)state;
    setenv(MEMORY_VARIABLE, "much", 1);
    assert_int_equal(memory_check(&error), ERR_USAGE);
    setenv(MEMORY_VARIABLE, "100M", 1);
    assert_int_equal(memory_check(&error), OK);
    struct memory_part a = {.budget = memory_budget()}, b = a;
    assert_int_equal(memory_report(&a, 100 * MIB, 0), 100 * MIB);
    assert_int_equal(memory_report(&b, 0, 0), 50 * MIB);
    assert_int_equal(memory_report(&b, 10 * MIB, 0), 50 * MIB);
    assert_int_equal(memory_report(&a, 100 * MIB, 0), 90 * MIB);
    assert_int_equal(memory_report(&b, 70 * MIB, 0), 50 * MIB);
    assert_int_equal(memory_report(&a, 100 * MIB, 0), 50 * MIB);
    memory_report(&a, 0, 0);
    assert_int_equal(memory_report(&b, 70 * MIB, 0), 100 * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_default_follows_machine_and_cgroup),
        cmocka_unit_test(parts_share_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
