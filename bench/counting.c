/* SPDX-License-Identifier: MIT
 *
 * counting.c: what counting an operation costs (core/metrics/activity.h), with the one look at the
 * clock that a mount needs for it besides.
 *
 *     ninja -C build tests/unit/metrics/counting_bench && build/tests/unit/figures/counting_bench
 */
#include <stdio.h>
#include <time.h>

#include "core/metrics/activity.h"

#define ROUNDS     300u
#define OPERATIONS 10000u

static uint64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static uint64_t count(struct activity *activity)
{
    struct fs_op op = {.ino = 7};
    struct fs_result result = {.length = 4096};
    struct waited waited = {0};
    uint64_t began = now_ns();
    for (uint32_t i = 0; i < OPERATIONS; i++) {
        op.code = (enum fs_code)(FS_LOOKUP + i % 20);
        activity_note(activity, &(struct activity_event){.op = &op,
                                                         .result = &result,
                                                         .waited = &waited,
                                                         .who = 1,
                                                         .now_ns = now_ns(),
                                                         .took_ns = 2000 + i * UINT64_C(37)});
    }
    return now_ns() - began;
}

static uint64_t look(void)
{
    uint64_t began = now_ns(), last = 0;
    for (uint32_t i = 0; i < OPERATIONS; i++)
        last = now_ns();
    return last - began;
}

int main(void)
{
    static struct activity activity;
    uint64_t counted = UINT64_MAX, looked = UINT64_MAX;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        uint64_t a = count(&activity), b = look();
        counted = a < counted ? a : counted;
        looked = b < looked ? b : looked;
    }
    printf("an operation %.1f ns, of which the clock takes %.1f ns\n", (double)counted / OPERATIONS,
           (double)looked / OPERATIONS);
    return 0;
}
