/* SPDX-License-Identifier: MIT
 *
 * move.c: pactfs job move. It puts the file `move` into the running attempt. The worker answers
 * by ending the attempt with a checkpoint, or by replacing that file with `refused` (J8).
 */
#include <errno.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/wait.h"
#include "cli/run/run.h"

#define POLL_MS  50
#define IMAGE_MS 3600000 /* to write or to read a checkpoint */
#define START_MS 3000    /* for a free worker to take the job */

/* For a job that was submitted or moved a moment ago. */
static void await_start(struct job *job, struct fields *status)
{
    char name[JOB_NAME_MAX];
    struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = START_MS};
    *status = (struct fields){0};
    while (wait_next(&wait) && job_look(job)) {
        bool runs = job_runs(job);
        fields_free(status);
        job_status(job, job_latest(job, name), status);
        if (job->state.finished || (runs && status->count))
            return;
    }
}

static int check_movable(const struct job *job, const struct fields *wish)
{
    struct queue_workers workers;
    const char *to = fields_get(wish, "to");
    if (!job_runs(job))
        return complain("job %s is not running: %s", job->id,
                        job->state.finished ? "it has ended" : "it waits for a worker");
    if (!fields_get(&job->fields, "checkpoint")[0])
        return complain("job %s cannot move: it was submitted without --checkpoint", job->id);
    queue_workers(job->queue, false, &workers);
    enum job_fit fit = job_best_fit(job, &workers, wish);
    queue_workers_free(&workers);
    if (fit >= FIT_PAUSED)
        return complain("job %s was not moved: no other worker%s%s can take it. See: pactfs "
                        "job list %s",
                        job->id, to[0] ? " on " : "", to, shell_word(job->queue->name));
    return EXIT_DONE;
}

static int overdue(const struct job *job)
{
    return complain("job %s is still moving after an hour. That continues without this command; "
                    "see: pactfs job show %s %s --why",
                    job->id, shell_word(job->queue->name), job->id);
}

static int await_checkpoint(struct job *job, int attempt, uint32_t number)
{
    struct fields refusal;
    bool runs = true;
    for (struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = IMAGE_MS}; runs;) {
        if (!wait_next(&wait))
            return overdue(job);
        if (fields_load(attempt, "refused", &refusal)) {
            complain("job %s was not moved, and keeps running: %s", job->id,
                     fields_get(&refusal, "error"));
            fields_free(&refusal);
            return EXIT_FAILED;
        }
        runs = job_runs(job);
        if (!job_look(job))
            return complain("job %s cannot be read: %s", job->id, strerror(errno));
        runs &= !job->state.finished && job->state.newest[ENTRY_ATTEMPT] == number;
    }
    struct fields status;
    fields_load(attempt, "status", &status);
    bool saved = job->state.newest[ENTRY_SAVED] >= number || fields_get(&status, "saved")[0];
    fields_free(&status);
    if (saved)
        return EXIT_DONE;
    if (job->state.finished)
        return complain("job %s has ended before it could move", job->id);
    return complain("job %s has stopped without a new checkpoint. It starts again from its last "
                    "one, or from the beginning",
                    job->id);
}

static bool is_being_restored(const struct job *job)
{
    char name[JOB_NAME_MAX];
    int dir = job_runs(job) ? dir_open(job->dir, job_latest(job, name)) : -1;
    bool is = file_exists(dir, "restoring");
    file_close(&dir);
    return is;
}

static int report(struct job *job, bool as_json)
{
    struct fields status = {0};
    uint32_t lost = job->state.lost;
    await_start(job, &status);
    fields_free(&status);
    struct wait wait = {.interval_ms = POLL_MS, .deadline_ms = IMAGE_MS};
    while (job_look(job) && job->state.lost == lost && is_being_restored(job))
        if (!wait_next(&wait))
            return overdue(job);
    job_look(job);
    if (job->state.lost > lost)
        return complain("job %s is saved, but a worker has failed to resume it; it will be tried "
                        "again. See: pactfs job show %s %s --why",
                        job->id, shell_word(job->queue->name), job->id);
    json_t *json = job_json(job, NULL);
    json_object_set_new(json, "ok", json_true());
    if (as_json)
        print_json(json_incref(json));
    else if (json_object_get(json, "worker"))
        printf("job %s has moved to %s\n", job->id, answer_text(json, "worker"));
    else
        printf("job %s is saved, and waits for a free worker\n", job->id);
    json_decref(json);
    return EXIT_DONE;
}

int job_move(struct job *job, const char *to, bool json)
{
    char name[JOB_NAME_MAX];
    struct fields status = {0}, wish = {0};
    await_start(job, &status);
    uint32_t number = job->state.newest[ENTRY_ATTEMPT];
    int attempt = number ? dir_open(job->dir, job_entry_name(ENTRY_ATTEMPT, number, name)) : -1;
    fields_add(&wish, "from", fields_get(&status, "worker"));
    if (to)
        add_machine_name(&wish, "to", to);
    int code = check_movable(job, &wish);
    if (code == EXIT_DONE &&
        (!tree_remove(attempt, "refused") || !fields_store(attempt, "move.new", &wish) ||
         renameat(attempt, "move.new", attempt, "move") != 0))
        code = complain("job %s cannot be asked to move: %s", job->id, strerror(errno));
    if (code == EXIT_DONE)
        code = await_checkpoint(job, attempt, number);
    file_close(&attempt);
    fields_free(&status);
    fields_free(&wish);
    return code == EXIT_DONE ? report(job, json) : code;
}
