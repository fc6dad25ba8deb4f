/* SPDX-License-Identifier: MIT
 *
 * explain.c: what jobs and workers are doing, and why a job waits.
 */
#include <pwd.h>

#include "admin/cell_client.h"
#include "admin/hint.h"
#include "core/labels/labels.h"
#include "io/json.h"
#include "io/json_name.h"
#include "jobs/queue.h"

static enum job_fit fit_of(const struct job *job, const struct fields *worker,
                           struct store_error *why)
{
    enum job_fit fit = job_fit(&job->fields, job->owner, worker, why);
    const char *deferral = job_deferral(job->id, job->owner, worker);
    if (fit >= FIT_PAUSED || !deferral)
        return fit;
    err_say(why, ERR_BUSY, "will try it again later: %s", deferral);
    return FIT_PAUSED;
}

enum job_fit job_best_fit(const struct job *job, const struct queue_workers *workers,
                          const struct fields *wish)
{
    enum job_fit best = FIT_NOT;
    for (uint32_t i = 0; i < workers->count && !job->damage.text[0]; i++) {
        enum job_fit fit = fit_of(job, &workers->list[i], NULL);
        if (fit < best && (!wish || job_wish_allows(wish, &workers->list[i])))
            best = fit;
    }
    return best;
}

/* Lower is better. One order for all workers, so that no two leave a job to each other. */
static int drawback(const struct job *job, const struct fields *wish, const struct fields *worker)
{
    return 2 * !job_wish_allows(wish, worker) + !job_gets_write_access(&job->fields, worker);
}

bool job_prefers_others(const struct job *job, const struct fields *worker)
{
    char name[JOB_NAME_MAX];
    struct fields wish;
    struct queue_workers workers = {0};
    bool prefers = false;
    job_status(job, job_latest(job, name), &wish);
    job_returned_by(job, &wish);
    int own = drawback(job, &wish, worker);
    if (own)
        queue_workers(job->queue, false, &workers);
    for (uint32_t i = 0; i < workers.count && !prefers; i++)
        prefers = drawback(job, &wish, &workers.list[i]) < own &&
                  fit_of(job, &workers.list[i], NULL) < FIT_PAUSED;
    queue_workers_free(&workers);
    fields_free(&wish);
    return prefers;
}

static json_t *why_json(const struct job *job, const struct queue_workers *workers)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < workers->count; i++) {
        struct store_error why = {"can take it"};
        const struct fields *worker = &workers->list[i];
        enum job_fit fit = fit_of(job, worker, &why);
        if (fit == FIT_NOW && job_prefers_others(job, worker))
            err_say(&why, ERR_BUSY, "leaves it to another worker: %s",
                    job_gets_write_access(&job->fields, worker)
                        ? "the job was moved away, or met a fault here"
                        : "its mount of one of the job's volumes is read-only");
        json_array_append_new(list, json_pack("{s:o, s:b, s:o}", "worker",
                                              json_name(fields_get(worker, "id")), "fits",
                                              fit != FIT_NOT, "reason", json_name(why.text)));
    }
    return list;
}

void print_why(FILE *stream, const json_t *job)
{
    const json_t *why = json_object_get(job, "why");
    if (json_is_true(json_object_get(job, "worker_silent")))
        fprintf(stream,
                "the worker of job %s is silent. Unless it is back soon, another worker starts the "
                "job again\n",
                answer_text(job, "job"));
    fprintf(stream, "job %s waits%s\n", answer_text(job, "job"),
            json_array_size(why) ? ":"
                                 : ": the queue has no worker. Start one with: pactfs job serve "
                                   "QUEUE");
    for (size_t i = 0; i < json_array_size(why); i++)
        fprintf(stream, "  %s %s\n", answer_text(json_array_get(why, i), "worker"),
                answer_text(json_array_get(why, i), "reason"));
}

__attribute__((format(printf, 2, 3))) static void add_note(struct fields *notes, const char *format,
                                                           ...)
{
    char text[2 * HOME_PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    fields_add(notes, "note", text);
}

static void locate_on_worker(const struct job *job, const char *entry, struct fields *notes)
{
    struct fields status;
    job_status(job, entry, &status);
    const char *node = fields_get(&status, "node"), *scratch = fields_get(&status, "scratch");
    const bool runs = strncmp(entry, "attempt.", strlen("attempt.")) == 0 && job_runs(job);
    if (fields_get(&status, "kept")[0])
        add_note(
            notes,
            "the files that the queue could not take are on %s in %s, until you delete the job",
            node, fields_get(&status, "kept"));
    if (scratch[0] && !fields_get(&status, "stored")[0] && !runs)
        add_note(notes,
                 "any files that %s left in its private directories are still on %s in %s. A "
                 "worker there will store them; see: pactfs job log %s %s",
                 entry, node, scratch, shell_word(job->queue->name), job->id);
    fields_free(&status);
}

void job_locate_files(const struct job *job, const char *entry, struct fields *notes)
{
    struct text path = {0};
    int dir = dir_open(job->dir, entry);
    text_add(&path, "%s/%s/%s/%s", job->queue->path,
             file_exists(job->queue->done, job->id) ? "done" : "waiting", job->id, entry);
    if (file_exists(dir, area_names[AREA_OUT]))
        add_note(notes, "the job's files are in %s/out", path.data);
    if (file_exists(dir, JOB_WORKDIR))
        add_note(notes,
                 "the files that the job wrote in its working directory are in %s/" JOB_WORKDIR,
                 path.data);
    for (int area = AREA_TMP; area < AREAS; area++)
        if (file_exists(dir, area_names[area]))
            add_note(notes, "the files that the job left in %s are in %s/%s", area_paths[area],
                     path.data, area_names[area]);
    locate_on_worker(job, entry, notes);
    text_free(&path);
    file_close(&dir);
}

static json_t *values_json(const struct fields *fields, const char *key)
{
    json_t *list = json_array();
    uint32_t at = 0;
    for (const char *value; (value = fields_next(fields, key, &at));)
        json_array_append_new(list, json_name(value));
    return list;
}

static const char *state_word(const struct job *job, const struct fields *status)
{
    if (job->dir < 0)
        return "private";
    if (!job->state.finished)
        return job_runs(job) ? "running" : "waiting";
    return fields_get(status, "exit")[0]        ? "done"
           : fields_get(status, "cancelled")[0] ? "cancelled"
                                                : "failed";
}

static void add_result_path(const struct job *job, json_t *json)
{
    struct text path = {0};
    text_add(&path, "%s/%s/%s/" JOB_RESULT, job->queue->path,
             file_exists(job->queue->done, job->id) ? "done" : "waiting", job->id);
    json_object_set_new(json, "result", json_name(path.data));
    text_free(&path);
}

json_t *job_json(const struct job *job, const struct queue_workers *workers)
{
    char name[JOB_NAME_MAX];
    struct fields status;
    const struct passwd *user = getpwuid(job->owner);
    job_status(job, job_latest(job, name), &status);
    const char *state = state_word(job, &status), *error = fields_get(&status, "error");
    bool waits = strcmp(state, "waiting") == 0;
    json_t *json = json_pack(
        "{s:s, s:s, s:o, s:o?, s:o, s:o, s:o}", "job", job->id, "state", state, "uid",
        json_number(job->owner), "user", user ? json_name(user->pw_name) : NULL, "command",
        values_json(&job->fields, "arg"), "lost_attempts", json_number(job->state.lost), "moves",
        json_number(fields_number(&status, "moves")));
    if (!waits && fields_get(&status, "worker")[0]) {
        json_object_set_new(json, "worker", json_name(fields_get(&status, "worker")));
        json_object_set_new(json, "node", json_name(fields_get(&status, "node")));
    }
    if (strcmp(state, "done") == 0)
        json_object_set_new(json, "exit_code", json_number(fields_number(&status, "exit") & 255));
    if (fields_get(&status, "limit")[0])
        json_object_set_new(json, "limit", json_name(fields_get(&status, "limit")));
    if (waits && job->state.newest[ENTRY_ATTEMPT])
        json_object_set_new(json, "worker_silent", json_true());
    if (error[0] || (waits && job->damage.text[0]))
        json_object_set_new(json, "error", json_name(error[0] ? error : job->damage.text));
    if (fields_get(&status, "warning")[0])
        json_object_set_new(json, "warnings", values_json(&status, "warning"));
    if (job->state.finished)
        add_result_path(job, json);
    if (waits && workers && !job->damage.text[0])
        json_object_set_new(json, "why", why_json(job, workers));
    fields_free(&status);
    return json;
}

json_t *worker_json(const struct fields *worker)
{
    json_t *labels = json_object(), *users = json_array();
    const char *at = fields_get(worker, "labels"), *paused = fields_get(worker, "paused");
    struct label label;
    for (bool valid = labels_valid(bytes_from(at)); valid && labels_next(&at, &label);)
        json_object_set_new(labels, label.key, json_name(label.value));
    for (uint32_t i = 0; (at = fields_next(worker, "user", &i));)
        json_array_append_new(users, json_number(strtoull(at, NULL, 10)));
    json_t *json = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:o?}", "worker", json_name(fields_get(worker, "id")),
        "node", json_name(fields_get(worker, "node")), "slots",
        json_number(fields_number(worker, "slots")), "running",
        json_number(fields_number(worker, "running")), "labels", labels, "uids", users, "criu",
        job_uses_criu(worker), "paused", paused[0] ? json_name(paused) : NULL);
    if (fields_get(worker, "silent")[0])
        json_object_set_new(json, "silent", json_true());
    return json;
}
