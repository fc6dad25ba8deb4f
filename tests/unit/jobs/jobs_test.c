/* SPDX-License-Identifier: MIT
 *
 * jobs_test.c: descriptions, matchmaking and states of jobs (core/jobs).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/jobs/match.h"
#include "core/jobs/path.h"
#include "core/jobs/state.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define UUID         "0123456789abcdef0123456789abcdef"
#define JOB          "version 1\narg true\ndir /job/in\n"
#define VOLUME(path) "volume " UUID " " path "\n"

static struct fields decoded(const char *text)
{
    struct fields fields;
    assert_true(fields_decode(bytes_from(text), &fields));
    return fields;
}

static void encoding(void **state)
{
    (void)state;
    static const char *const bad[] = {"a", "a b", "a\n", " b\n", "A b\n", "a \\x\n", "a \\\n"};
    struct fields fields = decoded("arg a\\nb\\\\n\narg \n");
    assert_string_equal(fields_get(&fields, "arg"), "a\nb\\n");
    assert_true(fields_have(&fields, "arg", ""));
    fields_free(&fields);
    for (size_t i = 0; i < COUNT(bad); i++)
        assert_false(fields_decode(bytes_from(bad[i]), &fields));
}

static void descriptions(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        enum err err;
    } cases[] = {
        {JOB VOLUME("/usrx") VOLUME("/tmp/a") VOLUME("/tmp/ab") VOLUME("/run/..."), OK},
        {JOB VOLUME("/usr/lib"), ERR_DECODE},
        {JOB VOLUME("/run"), ERR_DECODE},
        {JOB VOLUME("/"), ERR_DECODE},
        {JOB VOLUME("//etc"), ERR_DECODE},
        {JOB VOLUME("/./etc"), ERR_DECODE},
        {JOB VOLUME("/srv/../etc"), ERR_DECODE},
        {JOB VOLUME("etc"), ERR_DECODE},
        {JOB VOLUME("/srv/a/b") VOLUME("/srv/a"), ERR_DECODE},
        {JOB VOLUME("/a") "subdir /b/c\nlink /tmp/l\ntarget ../a\n", OK},
        {JOB VOLUME("/a") "subdir /b/../..\n", ERR_DECODE},
        {JOB "optional " UUID " /usr/x\n", ERR_DECODE},
        {JOB "optional x /a\n", ERR_DECODE},
        {JOB VOLUME("/a/b") "link /a\ntarget /\n", ERR_DECODE},
        {JOB "link /a\ntarget /\nlink /a/etc/x\ntarget y\n", ERR_DECODE},
        {JOB "link /var\ntarget /a\n", ERR_DECODE},
        {JOB "link /lib/x\ntarget /a\n", ERR_DECODE},
        {JOB "link /a\n", ERR_DECODE},
        {JOB "env =x\n", ERR_DECODE},
        {JOB "checkpoint KILL\n", ERR_DECODE},
        {JOB "memory 1048576\ntimeout 1\ngrace 0\nshadow /a/b\n", OK},
        {JOB "memory 1G\n", ERR_DECODE},
        {JOB "timeout 0\n", ERR_DECODE},
        {JOB "timeout 99999999999999999999\n", ERR_DECODE},
        {JOB "shadow /a/..\n", ERR_DECODE},
        {"version 4\narg true\ndir /a\n", ERR_DECODE},
        {"version 1\ndir /a\n", ERR_DECODE},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct fields job = decoded(cases[i].text);
        assert_int_equal(job_check(&job, NULL), cases[i].err);
        fields_free(&job);
    }
}

static void matching(void **state)
{
    (void)state;
    static const struct {
        const char *job, *worker;
        enum job_fit fit;
    } cases[] = {
        {JOB, "user 7\nslots 1\n", FIT_NOW},
        {JOB, "user 70\nslots 1\n", FIT_NOT},
        {JOB, "user 7\nslots 1\nrunning 1\n", FIT_LATER},
        {JOB, "user 7\nslots 1\npaused yes\n", FIT_PAUSED},
        {JOB "on a\n", "user 7\nnode b\n", FIT_NOT},
        {JOB "needs gpu=yes\n", "user 7\nlabels gpu=no\\n\n", FIT_NOT},
        {JOB "needs gpu=yes\n", "user 7\nlabels gpu=yes\\n\n", FIT_LATER},
        {JOB "memory 1\n", "user 7\nslots 1\n", FIT_NOT},
        {JOB "timeout 1\n", "user 7\nslots 1\n", FIT_NOT},
        {JOB "timeout 1\n", "user 7\nslots 1\nversion 3\n", FIT_NOW},
        {JOB "checkpoint criu\n", "user 7\n", FIT_NOT},
        {JOB VOLUME("/a"), "user 7\n", FIT_NOT},
        {JOB "optional " UUID " /a\n", "user 7\n", FIT_LATER},
        {JOB VOLUME("/a"), "user 7\nmount " UUID " rw /b\n", FIT_NOT},
        {JOB VOLUME("/a") "subdir /b/c\n", "user 7\nmount " UUID " ro /b\n", FIT_LATER},
        {JOB VOLUME("/a") "subdir /bc\n", "user 7\nmount " UUID " rw /b\n", FIT_NOT},
        {JOB VOLUME("/a") "subdir /b\n", "user 7\nvolume " UUID "\n", FIT_NOT},
        {JOB VOLUME("/a") "near " UUID "\n", "user 7\nvolume " UUID "\n", FIT_NOT},
        {JOB VOLUME("/a") "near " UUID "\n", "user 7\nvolume " UUID "\nnear " UUID "\n", FIT_LATER},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct fields job = decoded(cases[i].job), worker = decoded(cases[i].worker);
        assert_int_equal(job_fit(&job, 7, &worker, NULL), cases[i].fit);
        fields_free(&job);
        fields_free(&worker);
    }
}

static void states(void **unused)
{
    (void)unused;
    struct fields own = decoded(JOB "checkpoint USR1\n"), criu = decoded(JOB "checkpoint criu\n");
    struct job_state state = {0};
    job_state_add(&state, "attempt.01");
    job_state_add(&state, "attempt.1x");
    assert_int_equal(job_next_step(&state), STEP_BEGIN);
    job_state_add(&state, "saved.1");
    job_state_add(&state, "lost.2");
    job_state_add(&state, "stopped.3");
    assert_int_equal(job_resume_number(&state, &criu), 1);
    job_state_add(&state, "returned.2");
    assert_int_equal(state.lost, 1);
    job_state_add(&state, "lost.4");
    assert_int_equal(job_begin_number(&state), 5);
    assert_int_equal(job_resume_number(&state, &own), 1);
    assert_int_equal(job_resume_number(&state, &criu), 0);

    struct job_state stale = state;
    job_state_add(&stale, "attempt.4");
    assert_int_equal(job_next_step(&stale), STEP_FENCE);
    assert_int_equal(job_fence_number(&stale), 5);

    job_state_add(&state, "lost.5");
    assert_int_equal(job_next_step(&state), STEP_GIVE_UP);
    job_state_add(&state, JOB_CANCEL);
    assert_int_equal(job_next_step(&state), STEP_CANCEL);
    job_state_add(&state, JOB_RESULT);
    assert_int_equal(job_next_step(&state), STEP_RETIRE);
    fields_free(&own);
    fields_free(&criu);
}

static void outcomes(void **state)
{
    (void)state;
    assert_int_equal(job_outcome((struct job_end){85, 0, false}), OUTCOME_RESULT);
    assert_int_equal(job_outcome((struct job_end){85, 0, true}), OUTCOME_SAVED);
    assert_int_equal(job_outcome((struct job_end){138, 0, true}), OUTCOME_RESULT);
    assert_int_equal(job_outcome((struct job_end){138, 10, true}), OUTCOME_STOPPED);
    assert_true(job_images_trusted(0, 0700));
    assert_false(job_images_trusted(1, 0700) || job_images_trusted(0, 0720));
}

static bool read_link(void *ctx, const char *path, char target[JOB_PATH_MAX])
{
    static const char *const links[][2] = {{"/a/up", "../b/c"}, {"/a/top", "/"}, {"/loop", "loop"}};
    (void)ctx;
    for (size_t i = 0; i < COUNT(links); i++)
        if (strcmp(path, links[i][0]) == 0)
            return snprintf(target, JOB_PATH_MAX, "%s", links[i][1]) > 0;
    return false;
}

static void paths(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"x//./y/", "/a/x/y"}, {"up/../d", "/b/d"}, {"top/a/up", "/b/c"}, {"../../..", ""}};
    const struct link_reader reader = {read_link, NULL};
    char out[JOB_PATH_MAX], long_name[JOB_PATH_MAX - 1] = "";
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_true(job_path_follow("/a", cases[i][0], &reader, out));
        assert_string_equal(out, cases[i][1]);
    }
    memset(long_name, 'x', sizeof long_name - 1);
    assert_false(job_path_follow("/a", long_name, &reader, out));
    assert_false(job_path_follow("/a", "/loop", &reader, out));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(encoding), cmocka_unit_test(descriptions),
                                       cmocka_unit_test(matching), cmocka_unit_test(states),
                                       cmocka_unit_test(outcomes), cmocka_unit_test(paths)};
    return cmocka_run_group_tests_name("jobs", tests, NULL, NULL);
}
