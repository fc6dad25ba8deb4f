/* SPDX-License-Identifier: MIT
 *
 * version_test.c: each version of etcd gets the option that it knows, and only that. A script
 * stands in for the versions that are not installed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/etcd/child.h"

#define OLD "ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=true\n"
#define NEW "ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION=true\n"

static void changed(void *ctx, bool up, const char *why)
{
    (void)why;
    *(bool *)ctx = !up;
}

static void stopped(void *ctx)
{
    (void)ctx;
}

static void run_once(const char *dir, const char *program)
{
    uv_loop_t loop;
    struct etcd_child *child;
    struct store_error error;
    bool ended = false;
    const struct etcd_child_options options = {.loop = &loop,
                                               .dir = dir,
                                               .name = "x",
                                               .host = "127.0.0.1",
                                               .program = program,
                                               .changed = changed,
                                               .ctx = &ended};
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(etcd_child_start(&options, &child, &error), OK);
    while (!ended)
        uv_run(&loop, UV_RUN_ONCE);
    etcd_child_stop(child, 0, stopped, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void receives(const char *version, const char *expected)
{
    char dir[] = "/tmp/pactfs-etcd-XXXXXX", program[64], log[64], got[256] = "";
    assert_non_null(mkdtemp(dir));
    snprintf(program, sizeof program, "%s/program", dir);
    snprintf(log, sizeof log, "%s/etcd.log", dir);
    FILE *script = fopen(program, "w");
    assert_non_null(script);
    fprintf(script,
            "#!/bin/sh\n[ \"$1\" != --version ] || exec printf 'etcd Version: %s\\nGo Version: "
            "go1.24\\n'\n"
            "got=$(env | grep ETCD_); echo \"$got\" >\"$0\"\n",
            version);
    assert_int_equal(fclose(script), 0);
    assert_int_equal(chmod(program, 0700), 0);
    run_once(dir, program);
    FILE *written = fopen(program, "r");
    assert_non_null(written);
    assert_true(fread(got, 1, sizeof got - 1, written) > 0);
    assert_int_equal(fclose(written) | unlink(program) | unlink(log) | rmdir(dir), 0);
    assert_string_equal(got, expected);
}

static void option_by_version(void **state)
{
    (void)state;
    receives("3.4.23", OLD);
    receives("3.5.16", OLD);
    receives("3.6.0-rc.1", NEW);
    receives("3.10.2", NEW);
    receives("4.0.0", NEW);
}

static void the_learner_gets_the_new_name(void **state)
{
    const struct etcd_member members[] = {{.id = 1, .peer_url = "a"},
                                          {.id = 2, .peer_url = "b", .learner = true}};
    char *cluster = etcd_cluster(members, 2, "new");
    (void)state;
    assert_string_equal(cluster, "member-1=a,new=b");
    free(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(option_by_version),
                                       cmocka_unit_test(the_learner_gets_the_new_name)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
