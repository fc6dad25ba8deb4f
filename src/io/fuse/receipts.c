/* SPDX-License-Identifier: MIT
 *
 * receipts.c: see receipts.h.
 *
 * Invariants
 *   RC1  A thread has one receipt at most: it applies a reply before it sends its next request.
 *   RC2  Writing a reply makes its thread runnable, and the kernel does not sleep interruptibly
 *        before it has applied the reply. So a thread that sleeps, is stopped or has ended has
 *        applied it; so has one that has used the processor for RUN_TICKS since.
 *   RC3  Time alone proves nothing about a runnable thread: it may starve. Any other thread, and
 *        one that /proc hides, is given KEPT_MARGIN_NS.
 */
#include "io/fuse/receipts.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/fuse/kept.h"
#include "io/os/clock.h"
#include "io/whole_file.h"

#define RUN_TICKS   3u /* user and system time are each rounded down */
#define STATE_FIELD 3u /* of /proc/PID/stat */
#define USER_FIELD  14u
#define SWEEP_LEAST 1024u

struct receipt {
    uint32_t who;
    bool sampled;
    uint64_t number, since_ns;
    uint64_t ticks; /* of processor time, when it was sampled */
};
static const struct hash_shape shape = {sizeof(uint32_t), sizeof(struct receipt)};

/* The state's letter, or 0 if it cannot be read. */
static char thread_state(uint32_t who, uint64_t *ticks)
{
    char path[64], state = 0;
    snprintf(path, sizeof path, "/proc/%u/task/%u/stat", who, who);
    char *text = whole_file_read(path, NULL);
    const char *space = text ? strrchr(text, ')') : NULL; /* the name may hold anything */
    for (uint32_t field = STATE_FIELD; space && (space = strchr(space + 1, ' ')); field++) {
        if (field == STATE_FIELD)
            state = space[1];
        if (field == USER_FIELD || field == USER_FIELD + 1)
            *ticks += strtoull(space + 1, NULL, 10);
    }
    free(text);
    return state;
}

static bool has_ended(const struct receipt *receipt)
{
    return sched_getscheduler((pid_t)receipt->who) < 0 && errno == ESRCH;
}

static bool has_run(struct receipt *receipt)
{
    uint64_t ticks = 0;
    if (has_ended(receipt))
        return true;
    const char state = thread_state(receipt->who, &ticks);
    if (state && strchr("STtZX", state))
        return true; /* RC2 */
    if (state != 'R')
        return monotonic_ns() - receipt->since_ns > KEPT_MARGIN_NS; /* RC3 */
    if (!receipt->sampled)
        receipt->ticks = ticks;
    receipt->sampled = true;
    return ticks >= receipt->ticks + RUN_TICKS;
}

static struct receipt *receipt_at(const struct receipts *receipts, uint32_t index)
{
    INVARIANT(index < receipts->threads.count);
    return &((struct receipt *)receipts->threads.entries)[index];
}

static void sweep(struct receipts *receipts)
{
    for (uint32_t i = receipts->threads.count; i-- > 0;)
        if (has_ended(receipt_at(receipts, i)))
            receipt_heard(receipts, receipt_at(receipts, i)->who);
    receipts->sweep_at = 2 * receipts->threads.count;
}

uint64_t receipt_expect(struct receipts *receipts, uint32_t who)
{
    INVARIANT(who != 0);
    if (receipts->threads.count >= receipts->sweep_at + SWEEP_LEAST)
        sweep(receipts);
    bool fresh = false;
    struct receipt *receipt = hash_add(&receipts->threads, shape, &who, &fresh);
    if (!fresh) /* RC1: it is for the same reply */
        return receipt->number;
    *receipt = (struct receipt){.who = who, .number = ++receipts->last, .since_ns = monotonic_ns()};
    return receipt->number;
}

void receipt_heard(struct receipts *receipts, uint32_t who)
{
    if (hash_find(&receipts->threads, shape, &who))
        hash_remove(&receipts->threads, shape, &who);
}

bool receipt_given(struct receipts *receipts, uint32_t who, uint64_t number)
{
    struct receipt *receipt = hash_find(&receipts->threads, shape, &who);
    INVARIANT(number <= receipts->last);
    if (!receipt || receipt->number > number)
        return true;
    if (!has_run(receipt))
        return false;
    hash_remove(&receipts->threads, shape, &who);
    return true;
}

bool receipts_given(struct receipts *receipts, uint64_t number)
{
    bool all = true;
    for (uint32_t i = receipts->threads.count; i-- > 0;)
        all = receipt_given(receipts, receipt_at(receipts, i)->who, number) && all;
    return all;
}

void receipts_free(struct receipts *receipts)
{
    hash_free(&receipts->threads);
}
