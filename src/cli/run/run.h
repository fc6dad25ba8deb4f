/* SPDX-License-Identifier: MIT
 *
 * run.h: what `pactfs run` and `pactfs jobs` share. The queue and its workers are in src/jobs.
 */
#ifndef PACTFS_CLI_RUN_RUN_H
#define PACTFS_CLI_RUN_RUN_H

#include "jobs/queue.h"

#define EXIT_NO_RESULT 125 /* the job was cancelled or has failed, and has no exit code */

/* wait.c: passes on the job's output and exit code, or with `json` prints job_json. `attached`:
 * SIGINT and SIGTERM cancel it. */
int job_wait(struct job *job, bool json, bool attached);
/* Copies stdout and stderr in an attempt's directory to ours. An exit code. */
int job_print_output(const struct job *job, int dir);
/* Prints an attempt's warnings on stderr, and where its files are. */
void job_print_notes(const struct job *job, const char *entry);

/* log.c: `jobs --log`. An exit code. */
int job_print_log(struct job *job, bool json);
/* Adds the entries that it prints, oldest first, with the key "name". */
void job_logged_entries(const struct job *job, struct fields *names);

/* move.c: `jobs --move`; `to` may be NULL. */
int job_move(struct job *job, const char *to, bool json);

/* "PATH=...", with those of our directories that the job can see; nothing if --env has set one. The
 * job then needs the command's volume. Warns if it cannot see the command. */
void choose_search_path(struct fields *job, const char *command, struct text *variable);

#endif
