/* SPDX-License-Identifier: MIT
 *
 * wait.c: see wait.h.
 */
#include "admin/wait.h"

#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "admin/progress.h"
#include "io/os/clock.h"
#include "node/cell/requests.h"

#define POLL_MS         200u
#define BACKOFF_NS      UINT64_C(10000000)
#define BACKOFF_DOUBLES 6u

static void pause_ns(uint64_t ns)
{
    const struct timespec duration = {.tv_sec = (time_t)(ns / 1000000000u),
                                      .tv_nsec = (long)(ns % 1000000000u)};
    nanosleep(&duration, NULL);
}

void wait_pause(uint32_t ms)
{
    pause_ns(ms * UINT64_C(1000000));
}

void wait_backoff(uint32_t failures)
{
    uint64_t most = BACKOFF_NS << (failures < BACKOFF_DOUBLES ? failures : BACKOFF_DOUBLES);
    uint64_t jitter = 0;
    if (getrandom(&jitter, sizeof jitter, 0) < 0)
        jitter = (uint64_t)getpid();
    pause_ns(most / 2 + jitter % (most / 2));
}

bool wait_next(struct wait *wait)
{
    INVARIANT(wait->interval_ms && (wait->deadline_ms || wait->silence_ms)); /* WT1 */
    if (wait->rounds++ == 0) {
        wait->began_ms = wait->heard_ms = wait->round_ms = monotonic_ms();
        return true;
    }
    if ((wait->deadline_ms && wait->round_ms >= wait->began_ms + wait->deadline_ms) ||
        (wait->silence_ms && wait->round_ms >= wait->heard_ms + wait->silence_ms))
        return false;
    wait_pause(wait->interval_ms);
    wait->round_ms = monotonic_ms();
    return true;
}

void wait_heard(struct wait *wait)
{
    INVARIANT(wait->rounds > 0);
    wait->heard_ms = monotonic_ms();
}

bool wait_announce(struct wait *wait, uint32_t after_ms)
{
    INVARIANT(wait->rounds > 0);
    bool due = !wait->announced && monotonic_ms() - wait->began_ms >= after_ms;
    wait->announced |= due;
    return due;
}

static bool is_repeatable(const json_t *request)
{
    const struct request_spec *spec = request_declaration(request);
    return spec && (spec->traits & REQUEST_REPEATABLE || schema_is_dry_run(request));
}

static enum operation_state state_of(const struct operation *operation, const json_t *answer,
                                     bool first)
{
    if (!answer_ok(answer))
        return refusal_is_transient(answer) && (operation->begun || !first) ? OPERATION_SILENT
                                                                            : OPERATION_ENDED;
    if (operation->judge)
        return operation->judge(operation->ctx, answer);
    if (operation->done_member && json_is_false(json_object_get(answer, operation->done_member)))
        return OPERATION_RUNS;
    return OPERATION_ENDED;
}

/* Consumes `last`. */
static json_t *gave_up(const struct operation *operation, uint64_t silence_ms, json_t *last)
{
    json_t *refusal = refusal_new(ERR_TIMEOUT,
                                  "%s%sThe cell has reported no progress for %llu s. Work that has "
                                  "begun continues without this command; see: %s",
                                  answer_text(last, "error"), answer_ok(last) ? "" : " ",
                                  (unsigned long long)(silence_ms / 1000),
                                  operation->hint ? operation->hint : "pactfs status");
    json_decref(last);
    return refusal;
}

json_t *cell_await(const struct cell_home *home, const struct operation *operation)
{
    struct progress progress = {0};
    const struct cell_work work = {.line = operation->quiet ? NULL : progress_show,
                                   .ctx = &progress,
                                   .timeout_ms =
                                       operation->timeout_ms ? operation->timeout_ms : CELL_ASK_MS};
    struct wait wait = {.interval_ms = POLL_MS,
                        .silence_ms =
                            operation->silence_ms ? operation->silence_ms : WAIT_FAILOVER_MS};
    enum operation_state state = OPERATION_RUNS;
    json_t *answer = NULL;
    INVARIANT(!operation->request || is_repeatable(operation->request)); /* WT2 */
    while (state != OPERATION_ENDED && wait_next(&wait)) {
        json_decref(answer);
        answer = cell_ask_work(home, json_incref(operation->request), &work);
        state = state_of(operation, answer, wait.rounds == 1);
        if (state == OPERATION_RUNS)
            wait_heard(&wait);
        if (state == OPERATION_RUNS && !operation->quiet)
            progress_show(&progress, answer);
    }
    progress_clear(&progress);
    json_decref(operation->request);
    return state == OPERATION_ENDED ? answer : gave_up(operation, wait.silence_ms, answer);
}

json_t *cell_ask_patiently(const struct cell_home *home, json_t *request, int timeout_ms)
{
    if (!is_repeatable(request))
        return cell_ask(home, request, timeout_ms);
    return cell_await(
        home, &(struct operation){
                  .request = request, .begun = true, .quiet = true, .timeout_ms = timeout_ms});
}
