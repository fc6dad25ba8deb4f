/* SPDX-License-Identifier: MIT
 *
 * explore.c: pactfs sim --search: hands the runs of sim/search/search.h to the workers, one each.
 * The archive is in this process, so it outlives a worker that crashes.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/hash_table.h"
#include "sim/search/search.h"
#include "sim_runner/sim.h"

#define TICK_MS 250

struct exploring {
    struct workers *workers;
    struct tasks *tasks;
    const struct sim_options *options;
    struct fault_search *search;
    struct hash_table kinds; /* of the failures so far */
    uint64_t begun, since_ns, shown_ns;
    bool stopping;
    struct search_run run;
    struct job job;
    struct job_done done;
};

static struct task *task_named(const struct tasks *tasks, const char *name)
{
    struct task *task = tasks->at;
    while (strcmp(task->file.name, name) != 0)
        task++;
    return task;
}

static bool hand_out(struct exploring *e)
{
    const struct sim_options *o = e->options;
    while (!e->stopping && e->begun <= o->last - o->first && workers_idle(e->workers)) {
        fault_search_next(e->search, &e->run);
        sim_apply_sets(&e->run.scenario, o);
        struct task *task = task_named(e->tasks, e->run.scenario.name);
        e->job = (struct job){.scenario = e->run.scenario, .seed = e->run.seed, .count = 1};
        if (!workers_submit(e->workers, &e->job, task))
            return false;
        e->begun++;
        task->next++;
        task->under_way++;
    }
    return true;
}

/* Failures are of one kind if their first lines differ only in numbers. */
static bool is_new_kind(struct exploring *e, const struct failure *failure)
{
    static const struct hash_shape shape = {sizeof(uint64_t), sizeof(uint64_t)};
    uint64_t kind = checksum64(failure->promise, strlen(failure->promise), 0);
    bool fresh;
    for (const char *at = failure->text; *at && !strchr("\n[.", *at); at++)
        if (isalpha((unsigned char)*at))
            kind = checksum64(at, 1, kind);
    hash_add(&e->kinds, shape, &kind, &fresh);
    return fresh;
}

static void take_failure(struct exploring *e, struct task *task)
{
    if (task->failures++ == 0) {
        task->failure = allocated(malloc(sizeof *task->failure));
        *task->failure = e->done.failure;
        task->asked = e->done.job.scenario;
    }
    if (!e->options->keep_going)
        e->stopping = true;
    else if (is_new_kind(e, &e->done.failure))
        report_finding(task, e->options, &e->done);
}

static void take_done(struct exploring *e)
{
    struct task *task = e->done.tag;
    task->under_way--;
    add_sums(&task->sums, &e->done.sums);
    if (e->done.failed) {
        take_failure(e, task);
        return;
    }
    e->run = (struct search_run){e->done.job.scenario, e->done.job.seed};
    fault_search_learn(e->search, &e->run, &e->done.coverage);
}

static enum drive_end run_all(struct exploring *e)
{
    while (hand_out(e)) {
        if (!workers_busy(e->workers))
            return DRIVE_OVER;
        const enum workers_event event = workers_wait(e->workers, TICK_MS, &e->done);
        if (event == WORKERS_INTERRUPTED)
            return DRIVE_INTERRUPTED;
        if (event == WORKERS_DONE)
            take_done(e);
        e->stopping |= !drive_goes_on(e->tasks, e->options, e->since_ns, &e->shown_ns);
    }
    return DRIVE_TROUBLE;
}

enum drive_end explore(struct workers *workers, struct tasks *tasks,
                       const struct sim_options *options)
{
    struct exploring *e = zalloc(sizeof *e);
    e->workers = workers;
    e->tasks = tasks;
    e->options = options;
    e->search = fault_search_new(options->first);
    e->since_ns = monotonic_ns();
    for (unsigned i = 0; i < tasks->count; i++) {
        tasks->at[i].next = options->first;
        fault_search_add(e->search, &tasks->at[i].asked);
    }
    const enum drive_end end = run_all(e);
    report_progress_clear();
    tasks->states = fault_search_states(e->search);
    fault_search_free(e->search);
    hash_free(&e->kinds);
    free(e);
    return end;
}
