/* SPDX-License-Identifier: MIT
 *
 * run.h: what `pactfs run` and `pactfs job` share. The queue and its workers are in src/jobs.
 */
#ifndef PACTFS_CLI_RUN_RUN_H
#define PACTFS_CLI_RUN_RUN_H

#include "jobs/queue.h"

#define EXIT_NO_RESULT 125 /* the job was cancelled or has failed, and has no exit code */

/* wait.c */
struct waiting {
    bool json;     /* it prints job_json instead of the output */
    bool buffer;   /* it prints the output only at the end */
    bool attached; /* SIGINT, SIGTERM and a closed pipe cancel the job */
    bool as_log;   /* the exit code is the command's own */
};
/* Passes on the job's output and exit code. */
int job_wait(struct job *job, struct waiting how);
/* Returns when no worker is at the job's result any more: one that was cancelled has its grace
 * period, and then stores its files. Or else it warns, and returns false. */
bool job_await_worker(struct job *job);
/* Prints an attempt's warnings on stderr, and where its files are. */
void job_print_notes(const struct job *job, const char *entry);
/* Likewise for all attempts without a result. */
void job_print_other_notes(const struct job *job);

/* log.c: `job log`. An exit code. */
int job_print_log(struct job *job, bool json);
int job_follow_log(struct job *job);
/* Adds the entries that it prints, oldest first, with the key "name". */
void job_logged_entries(const struct job *job, struct fields *names);

/* move.c: `job move`; `to` may be NULL. */
int job_move(struct job *job, const char *to, bool json);

/* submit.c: an option's duration, if it is given. False: it has complained. */
bool option_ms(const struct arguments *arguments, const char *name, uint64_t *ms);

/* search_path.c: adds the job's program, its volume and the shadows, and PATH to `variables`. It
 * does nothing if --env has set another PATH. An exit code: it refuses a program that the job
 * cannot see. */
int choose_search_path(struct fields *job, struct fields *variables);

/* environment.c: of a job with its command and --env. Adds our variables that choose code, whose
 * volumes the job needs, and the rest to `others`. */
void inherit_environment(struct fields *job, struct fields *others);
/* NULL: it is not set. */
const char *job_variable(const struct fields *job, const char *name);

#endif
