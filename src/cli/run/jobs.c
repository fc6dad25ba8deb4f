/* SPDX-License-Identifier: MIT
 *
 * jobs.c: pactfs job: lists the jobs and workers of a queue, and acts on one job.
 */
#include <errno.h>
#include <unistd.h>

#include "admin/cell_client.h"
#include "admin/confirm.h"
#include "admin/dry_run.h"
#include "admin/hint.h"
#include "admin/next_command.h"
#include "cli/cli.h"
#include "cli/labels.h"
#include "cli/run/run.h"
#include "io/json.h"
#include "io/json_name.h"

#define COMMAND_COLUMNS 60u

/* --- listing --- */

/* Of all jobs, sorted. One that moves meanwhile can be there twice. */
static int all_ids(const struct queue *queue, struct fields *ids)
{
    if (dir_names(queue->waiting, ids) && dir_names(queue->done, ids))
        return EXIT_DONE;
    return complain("the queue %s cannot be read: %s", queue->name, strerror(errno));
}

static int list_jobs(const struct queue *queue, const struct queue_workers *workers, json_t *list)
{
    struct fields ids = {0};
    int code = all_ids(queue, &ids);
    for (uint32_t i = 0; i < ids.count; i++) {
        struct job job;
        if (i && strcmp(ids.list[i].value, ids.list[i - 1].value) == 0)
            continue;
        if (job_open(queue, ids.list[i].value, &job) || errno == EACCES)
            json_array_append_new(list, job_json(&job, workers));
        else if (errno != ENOENT && errno != ENOTDIR)
            code = complain("job %s cannot be read: %s", job.id, strerror(errno));
        job_close(&job);
    }
    fields_free(&ids);
    return code;
}

static void command_cell(struct table *table, const json_t *words)
{
    struct text line = {0};
    for (size_t i = 0; i < json_array_size(words); i++) {
        text_add(&line, "%s", i ? " " : "");
        text_add_shell(&line, json_string_value(json_array_get(words, i)));
    }
    bool cut = line.len > COMMAND_COLUMNS;
    size_t len = cut ? COMMAND_COLUMNS - 3 : line.len;
    while (cut && (line.data[len] & 0xc0) == 0x80)
        len--;
    table_cell(table, "%.*s%s", (int)len, text_string(&line), cut ? "..." : "");
    text_free(&line);
}

static void print_jobs(const json_t *jobs)
{
    static const char *const heads[] = {"JOB", "USER", "STATE", "WORKER", "COMMAND"};
    struct table table = {.columns = 5};
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *job = json_array_get(jobs, i);
        table_cell(&table, "%s", answer_text(job, "job"));
        if (json_get_string(job, "user"))
            table_cell(&table, "%s", answer_text(job, "user"));
        else
            table_cell(&table, "%llu", answer_number(job, "uid"));
        if (answer_number(job, "exit_code"))
            table_cell(&table, "exit %llu", answer_number(job, "exit_code"));
        else
            table_cell(&table, "%s", answer_text(job, "state"));
        table_cell(&table, "%s", answer_text(job, "worker"));
        command_cell(&table, json_object_get(job, "command"));
    }
    if (json_array_size(jobs))
        table_print(&table, heads);
    else
        puts("no jobs");
}

static void print_workers(const json_t *workers)
{
    static const char *const heads[] = {"WORKER", "RUNNING", "LABELS", "STATE"};
    struct table table = {.columns = 4};
    struct text labels = {0};
    for (size_t i = 0; i < json_array_size(workers); i++) {
        const json_t *worker = json_array_get(workers, i);
        const char *paused = json_get_string(worker, "paused");
        table_cell(&table, "%s", answer_text(worker, "worker"));
        table_cell(&table, "%llu of %llu", answer_number(worker, "running"),
                   answer_number(worker, "slots"));
        table_cell(&table, "%s", labels_text(worker, &labels));
        if (json_is_true(json_object_get(worker, "silent")))
            table_cell(&table, "silent");
        else
            table_cell(&table, "%s%s", paused ? "paused: " : "ready", paused ? paused : "");
    }
    text_free(&labels);
    putchar('\n');
    if (json_array_size(workers))
        table_print(&table, heads);
    else
        puts("no workers");
}

static void print_reasons(const json_t *jobs, bool named)
{
    bool any = false;
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *job = json_array_get(jobs, i);
        const char *state = answer_text(job, "state"), *error = json_get_string(job, "error");
        if (!named && strcmp(state, "waiting") != 0)
            continue;
        any = true;
        if (json_object_get(job, "why"))
            print_why(stdout, job);
        if (json_object_get(job, "why") && error)
            printf("  its last attempt ended because %s\n", error);
        else if (!json_object_get(job, "why"))
            printf("job %s: %s%s%s\n", answer_text(job, "job"), state, error ? ": " : "",
                   error ? error : "");
    }
    if (!any)
        puts("no job is waiting");
}

/* `job` NULL: all. */
static int show(const struct queue *queue, const struct job *job, const struct arguments *arguments)
{
    struct queue_workers workers;
    json_t *jobs = json_array(), *described = json_array();
    int code = EXIT_DONE;
    queue_workers(queue, false, &workers);
    if (job)
        json_array_append_new(jobs, job_json(job, &workers));
    else
        code = list_jobs(queue, &workers, jobs);
    for (uint32_t i = 0; i < workers.count; i++)
        json_array_append_new(described, worker_json(&workers.list[i]));
    if (option_given(arguments, "--json")) {
        print_json(json_pack("{s:b, s:o, s:O, s:O}", "ok", code == EXIT_DONE, "queue",
                             json_name(queue->path), "jobs", jobs, "workers", described));
    } else if (option_given(arguments, "--why")) {
        print_reasons(jobs, job != NULL);
    } else {
        print_jobs(jobs);
        if (!job)
            print_workers(described);
    }
    json_decref(jobs);
    json_decref(described);
    queue_workers_free(&workers);
    return code;
}

/* --- one job --- */

static int cancel(struct job *job, const struct arguments *arguments)
{
    bool json = option_given(arguments, "--json");
    uint64_t grace_ms;
    if (!option_ms(arguments, "--grace", &grace_ms))
        return EXIT_USAGE;
    if (dry_run(arguments))
        return job->state.finished ? complain("job %s cannot be cancelled: it has ended", job->id)
                                   : dry_run_report(arguments, NULL, "cancel job %s", job->id);
    enum job_cancelling how =
        job_cancel(job, option_given(arguments, "--grace") ? &grace_ms : NULL);
    if (how == CANCEL_FAILED && errno == EDQUOT)
        return complain("job %s cannot be cancelled, because a quota is used up. Free some space "
                        "first: pactfs job delete %s",
                        job->id, shell_word(job->queue->name));
    if (how == CANCEL_FAILED)
        return complain("job %s cannot be cancelled: %s", job->id,
                        errno == EEXIST ? "it has ended" : strerror(errno));
    job_retire(job);
    if (how == CANCEL_DONE)
        job_await_worker(job);
    job_print_other_notes(job);
    if (json)
        print_json(
            json_pack("{s:b, s:s, s:b}", "ok", 1, "job", job->id, "pending", how == CANCEL_ASKED));
    else if (how == CANCEL_ASKED)
        printf("job %s: a worker will cancel it, since this machine has an offline copy of the "
               "queue\n",
               job->id);
    return EXIT_DONE;
}

/* It leaves done/ first, so that nobody sees half of it. */
static int remove_job(struct job *job, const struct arguments *arguments)
{
    const struct queue *queue = job->queue;
    if (!job->state.finished)
        return complain("job %s has not ended. Cancel it first: pactfs job cancel %s %s", job->id,
                        shell_word(queue->name), job->id);
    if (dry_run(arguments))
        return EXIT_DONE;
    if (!job_await_worker(job))
        return complain("job %s is not removed while its worker is at it. Try again later",
                        job->id);
    job_retire(job);
    if (!rename_new(queue->done, job->id, queue->fresh, job->id) ||
        !tree_remove(queue->fresh, job->id))
        return complain("job %s cannot be removed: %s", job->id, strerror(errno));
    return EXIT_DONE;
}

static int say_removed(int code, unsigned count, const struct arguments *arguments)
{
    bool json = option_given(arguments, "--json");
    if (code == EXIT_DONE && dry_run(arguments))
        return dry_run_report(arguments, NULL, "remove %u %s, with all output", count,
                              count == 1 ? "job" : "jobs");
    if (code == EXIT_DONE && json)
        print_json(json_pack("{s:b, s:i}", "ok", 1, "removed", (int)count));
    else if (code == EXIT_DONE)
        printf("removed %u %s\n", count, count == 1 ? "job" : "jobs");
    return code;
}

static bool open_own_ended(const struct queue *queue, const char *id, struct job *job)
{
    return job_open(queue, id, job) && job->owner == geteuid() && job->state.finished;
}

/* Only those that were counted for the question. */
static int remove_own_ended(const struct queue *queue, const struct arguments *arguments)
{
    struct fields ids = {0}, ended = {0};
    struct job job;
    unsigned count = 0;
    int code = all_ids(queue, &ids);
    for (uint32_t i = 0; i < ids.count && code == EXIT_DONE; i++) {
        if (open_own_ended(queue, ids.list[i].value, &job))
            fields_add(&ended, "id", ids.list[i].value);
        job_close(&job);
    }
    if (ended.count &&
        !confirmed(arguments, "this deletes %u ended %s, with all output and result files",
                   ended.count, ended.count == 1 ? "job" : "jobs"))
        code = EXIT_FAILED;
    for (uint32_t i = 0; i < ended.count && code == EXIT_DONE; i++) {
        if (open_own_ended(queue, ended.list[i].value, &job) &&
            (code = remove_job(&job, arguments)) == EXIT_DONE)
            count++;
        job_close(&job);
    }
    fields_free(&ids);
    fields_free(&ended);
    return say_removed(code, count, arguments);
}

static int delete_one(struct job *job, const struct arguments *arguments)
{
    return say_removed(remove_job(job, arguments), 1, arguments);
}

static int show_one(struct job *job, const struct arguments *arguments)
{
    return show(job->queue, job, arguments);
}

static int print_log(struct job *job, const struct arguments *arguments)
{
    return option_given(arguments, "--follow")
               ? job_follow_log(job)
               : job_print_log(job, option_given(arguments, "--json"));
}

static int await(struct job *job, const struct arguments *arguments)
{
    return job_wait(job, (struct waiting){.json = option_given(arguments, "--json"),
                                          .buffer = option_given(arguments, "--buffer")});
}

static int move(struct job *job, const struct arguments *arguments)
{
    return job_move(job, option_value(arguments, "--on"), option_given(arguments, "--json"));
}

/* --- the verbs --- */

static int with_job(const struct arguments *arguments,
                    int (*verb)(struct job *job, const struct arguments *arguments))
{
    const char *id = arguments->words[1];
    struct queue queue;
    struct job job;
    int code = queue_open(&queue, arguments->words[0], QUEUE_LOOK);
    if (code != EXIT_DONE)
        return code;
    if (job_open(&queue, id, &job)) {
        become_user(job.owner); /* what root writes there has to be the owner's */
        code = verb(&job, arguments);
    } else if (errno == ENOENT) {
        code =
            complain("there is no job '%s'. See: pactfs job list %s", id, shell_word(queue.name));
    } else {
        code = complain("job %s cannot be read: %s", id,
                        errno == EACCES ? "it belongs to another user" : strerror(errno));
    }
    job_close(&job);
    return code;
}

int command_job_list(const struct arguments *arguments)
{
    struct queue queue;
    const int code = queue_open(&queue, arguments->words[0], QUEUE_LOOK);
    return code == EXIT_DONE ? show(&queue, NULL, arguments) : code;
}

int command_job_log(const struct arguments *arguments)
{
    if (option_given(arguments, "--follow") && option_given(arguments, "--json")) {
        complain("--follow prints text. For JSON at the end, use: %s",
                 NEXT_COMMAND(arguments, .command = "job wait", .options = {{"--json"}}));
        return EXIT_USAGE;
    }
    return with_job(arguments, print_log);
}

int command_job_show(const struct arguments *arguments)
{
    return with_job(arguments, show_one);
}

int command_job_wait(const struct arguments *arguments)
{
    return with_job(arguments, await);
}

int command_job_move(const struct arguments *arguments)
{
    return with_job(arguments, move);
}

int command_job_cancel(const struct arguments *arguments)
{
    return with_job(arguments, cancel);
}

int command_job_delete(const struct arguments *arguments)
{
    struct queue queue;
    if (arguments->words[1])
        return with_job(arguments, delete_one);
    const int code = queue_open(&queue, arguments->words[0], QUEUE_LOOK);
    return code == EXIT_DONE ? remove_own_ended(&queue, arguments) : code;
}
