/* SPDX-License-Identifier: MIT
 *
 * strand_test.c: the invariants of io/uv/strand.h.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "io/uv/env_uv.h"
#include "io/uv/strand.h"

#define TASKS 300u
#define MS    UINT64_C(1000000)

static struct {
    uv_loop_t loop;
    struct env *main, *env;
    struct strand *strand;
    pthread_t main_thread;
    uv_sem_t entered, go_on;
    struct loop_task tasks[TASKS], posted;
    struct env_timer timers[3];
    struct env_job job;
    uint32_t ran, away, calls, posts; /* plain: only SR1 protects them */
    char order[8];
} w;

static bool on_main(void)
{
    return pthread_equal(pthread_self(), w.main_thread);
}

static int begin(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    w.main_thread = pthread_self();
    INVARIANT(uv_loop_init(&w.loop) == 0 && env_uv_new(&w.loop, &w.main) == OK);
    INVARIANT(uv_sem_init(&w.entered, 0) == 0 && uv_sem_init(&w.go_on, 0) == 0);
    w.strand = strand_new(w.main, 2);
    w.env = strand_env(w.strand);
    return 0;
}

static int end(void **state)
{
    (void)state;
    strand_recall(w.strand);
    strand_free(w.strand);
    env_uv_free(w.main);
    uv_run(&w.loop, UV_RUN_DEFAULT);
    uv_sem_destroy(&w.entered);
    uv_sem_destroy(&w.go_on);
    return uv_loop_close(&w.loop);
}

static void post(uint32_t which, void (*run)(struct loop_task *task))
{
    w.tasks[which] = (struct loop_task){.run = run, .bytes = 1};
    strand_post(w.strand, &w.tasks[which]);
}

/* --- moving --- */

static void count_in_order(struct loop_task *task)
{
    INVARIANT(task == &w.tasks[w.ran]);
    w.ran++;
    w.away += !on_main();
    uv_sem_post(&w.entered);
}

static void tasks_keep_their_order_while_it_moves(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < TASKS; i += 3) {
        post(i, count_in_order);
        strand_detach(w.strand, "test");
        post(i + 1, count_in_order);
        uv_sem_wait(&w.entered);
        strand_recall(w.strand);
        post(i + 2, count_in_order);
        while (w.ran < i + 3)
            uv_run(&w.loop, UV_RUN_ONCE);
        uv_sem_wait(&w.entered);
        uv_sem_wait(&w.entered);
    }
    assert_in_range(w.away, TASKS / 3, 2 * TASKS / 3);
    assert_int_equal(strand_bytes(w.strand), 0);
}

static void note_timer(struct env_timer *timer)
{
    w.order[w.ran++] = (char)((on_main() ? 'a' : 'A') + (timer - w.timers));
    uv_sem_post(&w.entered);
}

static void start(uint32_t which, uint64_t after_ns)
{
    w.timers[which].fire = note_timer;
    w.env->ops->timer_start(w.env, &w.timers[which], after_ns);
}

static void start_one_and_block(struct loop_task *task)
{
    (void)task;
    start(0, MS);
    uv_sem_post(&w.entered);
    uv_sem_wait(&w.go_on);
}

static void let_go_on(void *ctx)
{
    (void)ctx;
    uv_sem_post(&w.go_on);
}

static void start_one_until_recalled(struct loop_task *task)
{
    uv_sem_post(&w.entered);
    strand_call_main(w.strand, let_go_on, NULL); /* only the recall serves it */
    start_one_and_block(task);
}

static void timers_move_with_it(void **state)
{
    (void)state;
    start(2, UINT64_MAX);
    start(1, 0);
    start(0, 0);
    strand_detach(w.strand, "test");
    uv_sem_wait(&w.entered);
    uv_sem_wait(&w.entered);
    post(0, start_one_until_recalled);
    uv_sem_wait(&w.entered);
    strand_recall(w.strand);
    while (w.ran < 3)
        uv_run(&w.loop, UV_RUN_ONCE);
    assert_string_equal(w.order, "BAa");
}

static void wait_for_go(struct env_job *job)
{
    (void)job;
    uv_sem_wait(&w.go_on);
}

static void job_done(struct env_job *job)
{
    (void)job;
    w.away += !on_main();
    uv_sem_post(&w.entered);
}

static void job_ends_where_the_strand_is(void **state)
{
    (void)state;
    w.job = (struct env_job){.run = wait_for_go, .done = job_done};
    w.env->ops->submit(w.env, &w.job);
    assert_false(strand_is_idle(w.strand));
    strand_detach(w.strand, "test");
    uv_sem_post(&w.go_on);
    uv_sem_wait(&w.entered);
    strand_recall(w.strand);
    assert_int_equal(w.away, 1);
    assert_true(strand_is_idle(w.strand));
}

/* --- to the main loop --- */

static void count_post(struct loop_task *task)
{
    (void)task;
    INVARIANT(on_main());
    w.posts++;
}

static void count_call(void *ctx)
{
    (void)ctx;
    INVARIANT(on_main() && w.posts == 1);
    strand_recall(w.strand);
    w.calls++;
}

static void post_call_and_post(struct loop_task *task)
{
    (void)task;
    w.posted.run = count_post;
    strand_post_main(w.strand, &w.posted);
    uv_sem_post(&w.entered);
    strand_call_main(w.strand, count_call, NULL);
    strand_post_main(w.strand, &w.posted);
}

/* SR3, SR4 */
static void recall_serves_calls_and_waits_for_one_callback(void **state)
{
    (void)state;
    w.ran = 1;
    post(0, post_call_and_post);
    post(1, count_in_order);
    strand_detach(w.strand, "test");
    uv_sem_wait(&w.entered);
    strand_recall(w.strand);
    assert_true(w.calls == 1 && w.posts == 2 && w.ran == 1);
    strand_drain(w.strand);
    assert_true(w.ran == 2 && w.away == 0);
}

static void fire_on_main(struct env_timer *timer)
{
    (void)timer;
    w.calls++;
}

static void blocked_strand_delays_no_other(void **state)
{
    struct strand *other = strand_new(w.main, 1);
    struct env *env = strand_env(other);
    struct env_timer timer = {.fire = fire_on_main};
    (void)state;
    post(0, start_one_and_block);
    strand_detach(w.strand, "test");
    uv_sem_wait(&w.entered);
    env->ops->timer_start(env, &timer, MS);
    while (!w.calls)
        uv_run(&w.loop, UV_RUN_ONCE);
    strand_free(other);
    uv_sem_post(&w.go_on);
    uv_sem_wait(&w.entered);
    strand_recall(w.strand);
    assert_string_equal(w.order, "A");
}

static void count_async(uv_handle_t *handle, void *count)
{
    *(unsigned *)count += handle->type == UV_ASYNC;
}

static void count_task(struct loop_task *)
{
    w.ran++;
}

/* libuv visits all async handles whenever one is sent. */
static void many_strands_share_one_async_handle(void **state)
{
    struct strand *many[TASKS];
    unsigned before = 0, after = 0;
    (void)state;
    uv_walk(&w.loop, count_async, &before);
    for (uint32_t i = 0; i < TASKS; i++) {
        many[i] = strand_new(w.main, 1);
        w.tasks[i] = (struct loop_task){.run = count_task};
        strand_post(many[i], &w.tasks[i]);
    }
    uv_walk(&w.loop, count_async, &after);
    uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_int_equal(w.ran, TASKS);
    for (uint32_t i = 0; i < TASKS; i++)
        strand_free(many[i]);
    assert_int_equal(after, before);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(tasks_keep_their_order_while_it_moves),
        TEST(timers_move_with_it),
        TEST(job_ends_where_the_strand_is),
        TEST(recall_serves_calls_and_waits_for_one_callback),
        TEST(blocked_strand_delays_no_other),
        TEST(many_strands_share_one_async_handle),
    };
    return cmocka_run_group_tests_name("strand", tests, NULL, NULL);
}
