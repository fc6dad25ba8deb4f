/* SPDX-License-Identifier: MIT
 *
 * wait.c: waiting for a job's result. It polls, since inotify misses other machines; the mount
 * answers from its cache until something changes.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "admin/wait.h"
#include "cli/run/output.h"
#include "cli/run/run.h"
#include "core/contract/duration.h"
#include "core/contract/size.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "jobs/pulse.h"

#define POLL_LEAST_MS 5u
#define POLL_MOST_MS  250u
#define EXPLAIN_MS    2000u /* between two looks whether any worker can take it */
#define OUTPUT_MS     100u /* between two looks at the output; each takes a lease from the worker */
#define STORING_MS    30000u /* for the worker of a cancelled job to store its files */

static volatile sig_atomic_t last_signal, signal_count;

struct waiter {
    struct job *job;
    struct waiting how;
    struct job_output output;
    struct pulse_watch pulses;
    uint64_t printed_ms;
};

/* --- notes --- */

static void add_notes(const struct job *job, const char *entry, struct fields *notes)
{
    struct fields status;
    const char *warning;
    job_status(job, entry, &status);
    for (uint32_t at = 0; (warning = fields_next(&status, "warning", &at));)
        if (!fields_have(notes, "warning", warning))
            fields_add(notes, "warning", warning);
    job_locate_files(job, entry, notes);
    fields_free(&status);
}

static void add_other_notes(const struct job *job, struct fields *notes)
{
    struct fields names = {0};
    job_entries(job, &names);
    for (uint32_t i = 0; i < names.count; i++)
        add_notes(job, names.list[i].value, notes);
    fields_free(&names);
}

/* It frees them. */
static void print_notes(struct fields *notes)
{
    for (uint32_t i = 0; i < notes->count; i++)
        fprintf(stderr, "pactfs: %s%s\n",
                strcmp(notes->list[i].key, "warning") == 0 ? "warning: " : "",
                notes->list[i].value);
    fields_free(notes);
}

void job_print_notes(const struct job *job, const char *entry)
{
    struct fields notes = {0};
    add_notes(job, entry, &notes);
    print_notes(&notes);
}

void job_print_other_notes(const struct job *job)
{
    struct fields notes = {0};
    add_other_notes(job, &notes);
    print_notes(&notes);
}

/* `printed`: the number of the attempt whose output the user has seen, or 0. */
static void point_to_log(const struct job *job, uint32_t printed)
{
    char name[JOB_NAME_MAX] = "";
    struct fields names = {0};
    if (printed)
        job_entry_name(ENTRY_ATTEMPT, printed, name);
    job_logged_entries(job, &names);
    if (names.count && strcmp(names.list[0].value, JOB_RESULT) != 0 &&
        strcmp(names.list[0].value, name) != 0)
        complain("an attempt that did not finish has left output. See: pactfs job log %s %s",
                 shell_word(job->queue->name), job->id);
    fields_free(&names);
}

static void explain_limit(const struct job *job, const char *limit)
{
    char size[SIZE_TEXT_MAX], time[DURATION_TEXT_MAX];
    if (strcmp(limit, "memory") == 0)
        complain("job %s was killed, because it used more memory than %s (--memory)", job->id,
                 size_print(fields_number(&job->fields, "memory"), size));
    else if (limit[0])
        complain(
            "job %s was terminated, because it ran longer than its time limit of %s (--timeout)",
            job->id, duration_print(fields_number(&job->fields, "timeout") * DURATION_MS, time));
}

/* --- waiting --- */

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
    if (job->state.finished || job_runs(job))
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

/* There may be no other worker to notice that the job's worker, or the only one, is silent. */
static void watch_workers(struct waiter *waiter)
{
    struct fields status;
    job_attempt_status(waiter->job, &status);
    pulse_watch_look(&waiter->pulses, fields_get(&status, "worker"), waiter->job->dir);
    fields_free(&status);
}

/* What cannot be read now is printed later. */
static void print_so_far(struct waiter *waiter)
{
    char name[JOB_NAME_MAX];
    const struct job_state *state = &waiter->job->state;
    if (waiter->how.json || waiter->how.buffer || monotonic_ms() - waiter->printed_ms < OUTPUT_MS)
        return;
    waiter->printed_ms = monotonic_ms();
    if (job_look(waiter->job) && state->newest[ENTRY_ATTEMPT] &&
        state->newest[ENTRY_ATTEMPT] == state->last &&
        output_follow(&waiter->output, job_entry_name(ENTRY_ATTEMPT, state->last, name)))
        output_relay(&waiter->output, OUTPUT_GROWS);
}

/* Returns 0 when there is a result, the number of a signal that came first, or -1 with errno. */
static int await_result(struct waiter *waiter)
{
    struct job *job = waiter->job;
    uint64_t begun = monotonic_ms(), looked = begun;
    bool explained = false;
    while (!has_result(job)) {
        if ((errno != ENOENT || !file_exists(job->dir, "job")) && !last_signal)
            return -1;
        uint64_t now = monotonic_ms(), pause = POLL_LEAST_MS + (now - begun) / 20;
        if (now - looked >= EXPLAIN_MS && job_look(job)) {
            watch_workers(waiter);
            explained = explained || explain_delay(job);
            looked = monotonic_ms();
        }
        if (!last_signal)
            print_so_far(waiter);
        if (last_signal)
            return last_signal;
        if (monotonic_ms() - now < OUTPUT_MS) /* else more output may be waiting */
            wait_pause((uint32_t)(pause < POLL_MOST_MS ? pause : POLL_MOST_MS));
    }
    return 0;
}

/* A further signal ends it, too. */
static bool await_worker(struct waiter *waiter)
{
    struct job *job = waiter->job;
    struct fields status, request;
    const int signals = signal_count;
    job_status(job, JOB_RESULT, &status);
    const bool cancelled = fields_get(&status, "cancelled")[0];
    const uint64_t grace_ms = job_grace_ms(
        &job->fields, fields_load(job->dir, JOB_CANCEL, &request) ? &request : &status);
    fields_free(&status);
    fields_free(&request);
    for (struct wait wait = {.interval_ms = 20, .deadline_ms = grace_ms + STORING_MS};
         signals == signal_count && wait_next(&wait);) {
        if (!cancelled || !job_is_locked(job))
            return job_look(job);
        print_so_far(waiter);
        if (waiter->how.attached && signals && wait_announce(&wait, EXPLAIN_MS))
            complain("job %s has got SIGTERM; waiting for it to end. Press Ctrl-C to stop waiting",
                     job->id);
    }
    complain(
        "warning: the worker has not finished with job %s yet. See later: pactfs job log %s %s",
        job->id, shell_word(job->queue->name), job->id);
    job_look(job);
    return false;
}

bool job_await_worker(struct job *job)
{
    return await_worker(&(struct waiter){.job = job, .how = {.buffer = true}});
}

/* --- the end --- */

/* Of the result, or of the attempt that was cancelled. False: with errno. */
static bool print_rest(struct waiter *waiter, const struct fields *status)
{
    struct job_output *output = &waiter->output;
    const uint32_t cancelled = waiter->job->state.newest[ENTRY_ATTEMPT];
    char name[JOB_NAME_MAX];
    bool good = true;
    if (fields_get(status, "exit")[0])
        good = output_follow(output, JOB_RESULT) && output_relay(output, OUTPUT_RESULT);
    else if (cancelled && output_follow(output, job_entry_name(ENTRY_ATTEMPT, cancelled, name)))
        good = output_relay(output, OUTPUT_PARTIAL);
    for (int i = 0; i < 2 && good; i++)
        good = (errno = output->streams[i].error) == 0;
    return good;
}

static void add_warning(json_t *json, const char *text)
{
    if (!json_object_get(json, "warnings"))
        json_object_set_new(json, "warnings", json_array());
    json_array_append_new(json_object_get(json, "warnings"), json_name(text));
}

/* The result's own files have their place in the JSON. */
static void report_as_json(const struct job *job, const struct fields *status, json_t *json,
                           struct fields *notes)
{
    add_other_notes(job, notes);
    for (uint32_t i = 0; i < notes->count; i++)
        add_warning(json, notes->list[i].value);
    if (fields_get(status, "kept")[0])
        json_object_set_new(json, "kept", json_name(fields_get(status, "kept")));
    print_json(json);
    fields_free(notes);
}

/* A person has read the warning, but the next program of a pipeline has not. */
static bool has_spoiled_output(const struct waiter *waiter)
{
    const struct job *job = waiter->job;
    if (!waiter->output.streams[0].mixed || waiter->how.as_log || isatty(STDOUT_FILENO))
        return false;
    complain("job %s has succeeded, but the output above includes a lost attempt's. Print only the "
             "result: pactfs job wait %s %s",
             job->id, shell_word(job->queue->name), job->id);
    return true;
}

static int report(struct waiter *waiter)
{
    const struct job *job = waiter->job;
    struct fields status, notes = {0};
    json_t *json = job_json(job, NULL);
    bool ran = json_object_get(json, "exit_code") != NULL;
    int code = waiter->how.as_log ? EXIT_DONE
               : ran              ? (int)answer_number(json, "exit_code")
                                  : EXIT_NO_RESULT;
    job_status(job, JOB_RESULT, &status);
    if (waiter->how.json) {
        json_object_set_new(json, "ok", json_boolean(code == 0));
        report_as_json(job, &status, json, &notes);
    } else {
        if (!print_rest(waiter, &status) && last_signal != SIGPIPE) {
            complain("the output of job %s cannot be printed: %s", job->id, strerror(errno));
            code = EXIT_NO_RESULT;
        }
        if (code == EXIT_DONE && has_spoiled_output(waiter))
            code = EXIT_NO_RESULT;
        add_other_notes(job, &notes);
        add_notes(job, JOB_RESULT, &notes);
        print_notes(&notes);
        explain_limit(job, fields_get(&status, "limit"));
        if (json_object_get(json, "error"))
            complain("job %s has failed: %s", job->id, answer_text(json, "error"));
        else if (!ran)
            complain("job %s was cancelled", job->id);
        if (!waiter->how.as_log)
            point_to_log(job, waiter->output.number);
    }
    fields_free(&status);
    json_decref(json);
    return code;
}

static void on_signal(int number)
{
    last_signal = number;
    signal_count += number != SIGPIPE;
}

/* Without SA_RESTART, so that a full pipe does not delay a cancellation. */
static void handle_signals(void (*handler)(int))
{
    const struct sigaction action = {.sa_handler = handler};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGPIPE, &action, NULL);
}

/* True: the job has a result, by this or by itself. */
static bool cancel(const struct job *job)
{
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    const enum job_cancelling how = job_cancel(job, NULL);
    const int number = errno;
    sigprocmask(SIG_SETMASK, &before, NULL);
    if (how == CANCEL_FAILED)
        complain("job %s was not cancelled: %s", job->id,
                 number == EEXIST ? "it has ended" : strerror(number));
    else if (how == CANCEL_ASKED)
        complain("a worker will cancel job %s", job->id);
    return how == CANCEL_DONE || (how == CANCEL_FAILED && number == EEXIST);
}

static int wait_and_report(struct waiter *waiter)
{
    struct job *job = waiter->job;
    const int signal = await_result(waiter);
    if (signal < 0) {
        complain("cannot wait for job %s: %s. See: pactfs job list %s", job->id,
                 /* NOLINTNEXTLINE(clang-analyzer-unix.Errno): no signal is negative */
                 errno == ENOENT ? "it was removed" : strerror(errno),
                 shell_word(job->queue->name));
        return EXIT_NO_RESULT;
    }
    if (signal && !cancel(job))
        return 128 + signal;
    job_retire(job); /* so that the path of the result is final */
    await_worker(waiter);
    if (waiter->how.attached) { /* a closed pipe must not swallow the notes */
        handle_signals(SIG_DFL);
        sigaction(SIGPIPE, &(struct sigaction){.sa_handler = on_signal}, NULL);
    }
    const int code = report(waiter);
    return signal ? 128 + signal : last_signal == SIGPIPE ? 128 + SIGPIPE : code;
}

int job_wait(struct job *job, struct waiting how)
{
    struct waiter waiter = {.job = job, .how = how, .printed_ms = monotonic_ms()};
    waiter.pulses =
        (struct pulse_watch){.queue = job->queue, .interval_ms = EXPLAIN_MS, .as_advertised = true};
    output_begin(&waiter.output, job);
    if (how.attached)
        handle_signals(on_signal);
    const int code = wait_and_report(&waiter);
    output_end(&waiter.output);
    pulse_watch_clear(&waiter.pulses);
    return code;
}
