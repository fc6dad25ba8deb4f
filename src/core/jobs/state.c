/* SPDX-License-Identifier: MIT
 *
 * state.c: see state.h.
 */
#include "core/jobs/state.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/contract/duration.h"

#define NUMBER_MAX 999999999u /* what number_parse reads */

static const char *const prefixes[ENTRY_KINDS] = {"attempt.", "saved.", "stopped.", "lost.",
                                                  "returned."};

void job_state_add(struct job_state *state, const char *name)
{
    state->finished |= strcmp(name, JOB_RESULT) == 0;
    state->cancel_asked |= strcmp(name, JOB_CANCEL) == 0;
    for (int kind = 0; kind < ENTRY_KINDS; kind++) {
        size_t len = strlen(prefixes[kind]);
        uint64_t number;
        if (strncmp(name, prefixes[kind], len) != 0 || name[len] == '0')
            continue;
        const char *end = number_parse(name + len, &number);
        if (!end || *end)
            return;
        if (number > state->newest[kind])
            state->newest[kind] = (uint32_t)number;
        if (number > state->last)
            state->last = (uint32_t)number;
        state->lost += kind == ENTRY_LOST;
    }
}

const char *job_entry_name(enum job_entry kind, uint32_t number, char out[JOB_NAME_MAX])
{
    INVARIANT(kind < ENTRY_KINDS && number > 0);
    snprintf(out, JOB_NAME_MAX, "%s%u", prefixes[kind], number);
    return out;
}

enum job_step job_next_step(const struct job_state *state)
{
    if (state->finished)
        return STEP_RETIRE;
    if (state->cancel_asked)
        return STEP_CANCEL;
    if (state->newest[ENTRY_ATTEMPT])
        return STEP_FENCE;
    return state->lost >= JOB_LOST_MAX || state->last >= NUMBER_MAX ? STEP_GIVE_UP : STEP_BEGIN;
}

/* A worker that has lost its lock unawares can make an attempt with a number that is used up. */
uint32_t job_fence_number(const struct job_state *state)
{
    uint32_t attempt = state->newest[ENTRY_ATTEMPT];
    INVARIANT(attempt && !state->finished); /* J2 */
    return attempt > state->newest[ENTRY_LOST] ? attempt : state->last + 1;
}

uint32_t job_begin_number(const struct job_state *state)
{
    INVARIANT(!state->finished);              /* J2 */
    INVARIANT(!state->newest[ENTRY_ATTEMPT]); /* J3 */
    INVARIANT(state->lost < JOB_LOST_MAX);    /* J5 */
    return state->last + 1;
}

uint32_t job_resume_number(const struct job_state *state, const struct fields *job)
{
    INVARIANT(state->newest[ENTRY_SAVED] <= state->last); /* J6 */
    if (job_uses_criu(job) && state->lost + 1 >= JOB_LOST_MAX &&
        state->newest[ENTRY_LOST] > state->newest[ENTRY_SAVED])
        return 0;
    return state->newest[ENTRY_SAVED];
}

enum job_outcome job_outcome(struct job_end end)
{
    INVARIANT(end.own_saving || !end.asked_with);
    if (end.own_saving && end.code == JOB_EXIT_SAVED)
        return OUTCOME_SAVED;
    /* Our signal came before the program had a handler: that is not the job's result. */
    return end.asked_with && end.code == 128 + end.asked_with ? OUTCOME_STOPPED : OUTCOME_RESULT;
}

bool job_images_trusted(uint32_t owner, uint32_t mode)
{
    return owner == 0 && (mode & 077) == 0;
}
