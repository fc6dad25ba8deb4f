/* SPDX-License-Identifier: MIT
 *
 * execution.c: see execution.h.
 */
#include "core/txn/execution.h"

#include "core/txn/ws_private.h"

bool budget_is_spent(struct budget budget, const struct workspace *ws)
{
    return (budget.mib && ws->arena.held > (size_t)budget.mib << 20) ||
           (budget.objects && ws->object_count > budget.objects);
}

static enum err supply(const struct ws_execution *execution, struct workspace *ws)
{
    INVARIANT(ws->need_count > 0);
    if (budget_is_spent(execution->budget, ws))
        return ERR_LIMIT; /* EX3 */
    const enum err err = execution->supply ? execution->supply(execution->ctx, ws) : ERR_NEED;
    INVARIANT(err != OK || ws->need_count == 0);
    return err;
}

bool ws_meet_needs(struct workspace *ws)
{
    struct ws_execution *execution = ws->execution;
    if (!execution || execution->stopped != OK) /* EX2 */
        return false;
    execution->stopped = supply(execution, ws);
    return execution->stopped == OK;
}

static bool is_failure(enum err err)
{
    return err != OK && err != ERR_NEED;
}

/* The supplier also sees the needs that came after it had stopped: one that draws on another
 * workspace passes them on. False: *err is the result. */
static bool resumes(struct ws_execution *execution, struct workspace *ws, enum err *err)
{
    if (*err != ERR_NEED || ws->need_count == 0)
        return false;
    *err = is_failure(execution->stopped) ? execution->stopped : supply(execution, ws);
    execution->has_failed = is_failure(*err);
    return *err == OK;
}

enum err execution_run(struct ws_execution *execution, struct workspace *ws)
{
    struct ws_execution *outer = ws->execution;
    enum err err;
    ws->execution = execution;
    execution->has_failed = false;
    do {
        execution->stopped = OK;
        err = execution->operation(execution->ctx, ws);
    } while (resumes(execution, ws, &err));
    ws->execution = outer;
    return err;
}
