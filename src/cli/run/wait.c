/* SPDX-License-Identifier: MIT
 *
 * wait.c: waiting for a job's result. It polls, since inotify misses other machines; the mount
 * answers from its cache until something changes. Output is printed from the result only, so an
 * attempt that is lost leaves no trace in it.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "cli/run/run.h"
#include "io/os/clock.h"

#define POLL_LEAST_MS 5u
#define POLL_MOST_MS  250u
#define EXPLAIN_MS    2000u /* between two looks whether any worker can take it */

static bool print_file(int dir, const char *name, int to)
{
    int fd = file_open(dir, name, O_RDONLY);
    bool good = fd < 0 ? errno == ENOENT : file_copy(fd, to);
    file_close(&fd);
    return good;
}

int job_print_output(const struct job *job, int dir)
{
    bool good = dir >= 0 && print_file(dir, "stdout", STDOUT_FILENO) &&
                print_file(dir, "stderr", STDERR_FILENO);
    return good ? EXIT_DONE
                : complain("the output of job %s cannot be printed: %s", job->id, strerror(errno));
}

void job_print_notes(const struct job *job, const char *entry)
{
    struct fields status;
    const char *warning, *part = file_exists(job->queue->done, job->id) ? "done" : "waiting";
    int dir = dir_open(job->dir, entry);
    fields_load(dir, "status", &status);
    for (uint32_t at = 0; (warning = fields_next(&status, "warning", &at));)
        fprintf(stderr, "pactfs: warning: %s\n", warning);
    if (file_exists(dir, "out"))
        fprintf(stderr, "pactfs: the job's files are in %s/%s/%s/%s/out\n", job->queue->path, part,
                job->id, entry);
    if (file_exists(dir, JOB_WORKDIR))
        fprintf(stderr,
                "pactfs: the files that the job wrote in its working directory are in "
                "%s/%s/%s/%s/" JOB_WORKDIR "\n",
                job->queue->path, part, job->id, entry);
    for (int area = AREA_TMP; area < AREAS; area++)
        if (file_exists(dir, area_names[area]))
            fprintf(stderr, "pactfs: the files that the job left in %s are in %s/%s/%s/%s/%s\n",
                    area_paths[area], job->queue->path, part, job->id, entry, area_names[area]);
    fields_free(&status);
    file_close(&dir);
}

static void point_to_log(const struct job *job)
{
    struct fields names = {0};
    job_logged_entries(job, &names);
    if (names.count && strcmp(names.list[0].value, JOB_RESULT) != 0)
        complain("an attempt that did not finish has left output. See: pactfs job log %s %s",
                 shell_word(job->queue->name), job->id);
    fields_free(&names);
}

/* With write-back, a worker on this machine shows its result before the replicas have it, and a
 * partition can still undo that (J2). A failed fsync may be about another file. */
static bool has_result(const struct job *job)
{
    if (!file_exists(job->dir, JOB_RESULT))
        return false;
    for (int tries = 0; tries < 2; tries++)
        if (fsync(job->dir) == 0 || errno == EROFS || errno == EINVAL)
            return file_exists(job->dir, JOB_RESULT);
    return false;
}

/* False: some worker can take it, sooner or later. */
static bool explain_delay(struct job *job)
{
    struct queue_workers workers;
    if (!job_look(job) || job->state.finished || job_runs(job))
        return false;
    queue_workers(job->queue, false, &workers);
    json_t *json = job_json(job, &workers);
    bool stuck = job_best_fit(job, &workers, NULL) >= FIT_PAUSED && json_object_get(json, "why");
    if (stuck)
        print_why(stderr, json);
    json_decref(json);
    queue_workers_free(&workers);
    return stuck;
}

/* Returns 0 when there is a result, the number of a signal that came first, or -1 with errno. */
static int await_result(struct job *job, const sigset_t *signals)
{
    uint64_t begun = monotonic_ms(), looked = begun;
    bool explained = false;
    while (!has_result(job)) {
        if (errno != ENOENT || !file_exists(job->dir, "job"))
            return -1;
        uint64_t now = monotonic_ms(), pause = POLL_LEAST_MS + (now - begun) / 20;
        if (!explained && now - looked >= EXPLAIN_MS) {
            explained = explain_delay(job);
            looked = now;
        }
        pause = pause < POLL_MOST_MS ? pause : POLL_MOST_MS;
        int signal = sigtimedwait(signals, NULL, &(struct timespec){0, (long)pause * 1000000});
        if (signal > 0)
            return signal;
    }
    return 0;
}

static int report(const struct job *job, bool as_json)
{
    json_t *json = job_json(job, NULL);
    bool ran = json_object_get(json, "exit_code") != NULL;
    int code = ran ? (int)answer_number(json, "exit_code") : EXIT_NO_RESULT;
    if (as_json) {
        json_object_set_new(json, "ok", json_boolean(code == 0));
        print_json(json);
        return code;
    }
    int result = dir_open(job->dir, JOB_RESULT);
    if (job_print_output(job, result) != EXIT_DONE)
        code = EXIT_NO_RESULT;
    job_print_notes(job, JOB_RESULT);
    file_close(&result);
    if (json_object_get(json, "error"))
        complain("job %s has failed: %s", job->id, answer_text(json, "error"));
    else if (!ran)
        complain("job %s was cancelled", job->id);
    point_to_log(job);
    json_decref(json);
    return code;
}

int job_wait(struct job *job, bool json, bool attached)
{
    sigset_t signals;
    sigemptyset(&signals);
    if (attached) {
        sigaddset(&signals, SIGINT);
        sigaddset(&signals, SIGTERM);
    }
    sigprocmask(SIG_BLOCK, &signals, NULL);
    int signal = await_result(job, &signals), number = errno;
    enum job_cancelling how = signal > 0 ? job_cancel(job) : CANCEL_FAILED;
    const char *refusal = errno == EEXIST ? "it has ended" : strerror(errno);
    sigprocmask(SIG_UNBLOCK, &signals, NULL);
    if (signal < 0) {
        complain("cannot wait for job %s: %s. See: pactfs job list %s", job->id,
                 number == ENOENT ? "it was removed" : strerror(number),
                 shell_word(job->queue->name));
        return EXIT_NO_RESULT;
    }
    job_retire(job); /* so that the path of the result is final */
    if (signal == 0)
        return report(job, json);
    if (how == CANCEL_FAILED)
        complain("job %s was not cancelled: %s", job->id, refusal);
    else
        complain(how == CANCEL_DONE ? "job %s was cancelled" : "a worker will cancel job %s",
                 job->id);
    point_to_log(job);
    return 128 + signal;
}
