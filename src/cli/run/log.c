/* SPDX-License-Identifier: MIT
 *
 * log.c: pactfs job log: the output of all attempts of a job, however they ended.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "io/json.h"
#include "io/json_name.h"

#define TRIES 3 /* an attempt is renamed when it ends */

void job_logged_entries(const struct job *job, struct fields *names)
{
    struct fields all = {0};
    char saved[JOB_NAME_MAX] = "";
    job_entries(job, &all);
    if (job->state.finished)
        fields_add(&all, "name", JOB_RESULT);
    if (job->state.newest[ENTRY_SAVED])
        job_entry_name(ENTRY_SAVED, job->state.newest[ENTRY_SAVED], saved);
    for (uint32_t i = 0; i < all.count; i++) {
        const char *name = all.list[i].value;
        bool continued = false; /* an attempt that resumes a checkpoint repeats its output */
        for (uint32_t later = i + 1; strcmp(name, saved) == 0 && later < all.count; later++)
            continued |= job_entry_has_output(job, all.list[later].value);
        if (!continued && (job_entry_has_output(job, name) || job_entry_has_files(job, name)))
            fields_add(names, "name", name);
    }
    fields_free(&all);
}

static json_t *read_output(int dir, const char *name)
{
    struct text text = {0};
    char piece[65536];
    int fd = file_open(dir, name, O_RDONLY);
    for (ssize_t len; fd >= 0 && (len = read(fd, piece, sizeof piece)) > 0;)
        text_add_bytes(&text, piece, (size_t)len);
    file_close(&fd);
    json_t *json = json_stringn(text_string(&text), text.len);
    if (!json) { /* not UTF-8 */
        struct text shown = {0};
        text_add_shown(&shown, (struct bytes){(uint8_t *)text.data, text.len});
        json = json_string(text_string(&shown));
        text_free(&shown);
    }
    text_free(&text);
    return json;
}

static json_t *attempt_json(const char *entry, int dir)
{
    struct fields status;
    fields_load(dir, "status", &status);
    const char *error = fields_get(&status, "error");
    json_t *json = json_pack("{s:s, s:o, s:o?, s:o, s:o}", "attempt", entry, "worker",
                             json_name(fields_get(&status, "worker")), "error",
                             error[0] ? json_name(error) : NULL, "stdout",
                             read_output(dir, "stdout"), "stderr", read_output(dir, "stderr"));
    fields_free(&status);
    return json;
}

/* "stdout" and "stderr" are those of the last attempt that has any. */
static int print_as_json(const struct job *job, const struct fields *names)
{
    json_t *earlier = json_array();
    int dir = -1;
    for (uint32_t i = 0; i < names->count; i++) {
        file_close(&dir);
        dir = dir_open(job->dir, names->list[i].value);
        if (i + 1 < names->count)
            json_array_append_new(earlier, attempt_json(names->list[i].value, dir));
    }
    print_json(json_pack("{s:b, s:s, s:o, s:o, s:o}", "ok", 1, "job", job->id, "stdout",
                         read_output(dir, "stdout"), "stderr", read_output(dir, "stderr"),
                         "earlier_attempts", earlier));
    file_close(&dir);
    return EXIT_DONE;
}

static bool print_file(int dir, const char *name, int to)
{
    int fd = file_open(dir, name, O_RDONLY);
    bool good = fd < 0 ? errno == ENOENT : file_copy(fd, to);
    file_close(&fd);
    return good;
}

static int print_output(const struct job *job, int dir)
{
    bool good = dir >= 0 && print_file(dir, "stdout", STDOUT_FILENO) &&
                print_file(dir, "stderr", STDERR_FILENO);
    return good ? EXIT_DONE
                : complain("the output of job %s cannot be printed: %s", job->id, strerror(errno));
}

/* -1: the attempt has been renamed meanwhile. Else an exit code. */
static int print_attempt(const struct job *job, const char *entry, bool with_heading)
{
    struct fields status;
    int dir = dir_open(job->dir, entry);
    if (dir < 0 && errno == ENOENT)
        return -1;
    fields_load(dir, "status", &status);
    const char *error = fields_get(&status, "error");
    if (with_heading || error[0])
        fprintf(stderr, "pactfs: output of %s on %s%s%s:\n", entry, fields_get(&status, "worker"),
                error[0] ? ", which ended because " : "", error);
    int code = print_output(job, dir);
    job_print_notes(job, entry);
    fields_free(&status);
    file_close(&dir);
    return code;
}

/* Those before *done were printed already, under their earlier names. */
static int print_as_text(const struct job *job, const struct fields *names, uint32_t *done)
{
    for (; *done < names->count; (*done)++) {
        int code = print_attempt(job, names->list[*done].value, names->count > 1);
        if (code != EXIT_DONE)
            return code;
    }
    return EXIT_DONE;
}

int job_print_log(struct job *job, bool json)
{
    uint32_t done = 0;
    int code = -1;
    job_await_worker(job);
    for (int i = 0; i < TRIES && code < 0 && job_look(job); i++) {
        struct fields names = {0};
        const struct job_state before = job->state;
        job_logged_entries(job, &names);
        if (job_look(job) && job->state.finished == before.finished &&
            job->state.newest[ENTRY_ATTEMPT] == before.newest[ENTRY_ATTEMPT])
            code = json ? print_as_json(job, &names) : print_as_text(job, &names, &done);
        fields_free(&names);
    }
    return code >= 0 ? code
                     : complain("the output of job %s cannot be read, because the job has just "
                                "changed its state or was removed. Try again",
                                job->id);
}

/* A checkpoint's output comes with the attempt that continues it. */
int job_follow_log(struct job *job)
{
    struct fields names = {0};
    int code = EXIT_DONE;
    if (job->state.finished)
        return job_print_log(job, false);
    job_logged_entries(job, &names);
    for (uint32_t i = 0; i < names.count && code != EXIT_FAILED; i++) {
        struct job_state one = {0};
        job_state_add(&one, names.list[i].value);
        if (!one.newest[ENTRY_ATTEMPT] && !one.newest[ENTRY_SAVED])
            code = print_attempt(job, names.list[i].value, true);
    }
    fields_free(&names);
    return code == EXIT_FAILED ? code : job_wait(job, (struct waiting){.as_log = true});
}
