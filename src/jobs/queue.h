/* SPDX-License-Identifier: MIT
 *
 * queue.h: a job queue is a directory in a volume. core/jobs/state.h has its protocol.
 *
 *     new/ID            a job that is being written or removed
 *     waiting/ID        a job without a result: job, lock, in/, and its attempts
 *     done/ID           the same, so that workers need not look at it again
 *     workers/NAME      a worker's advertisement (core/jobs/match.h), locked while it lives
 *     checkpoints/      root's: CRIU images
 *
 * The first four are sticky and writable by all; a job's directory is its owner's alone. An
 * attempt has stdout, stderr, out/, and `status` with the fields worker, node and moves, and at its
 * end exit, error or cancelled, or the wish of a move.
 */
#ifndef PACTFS_JOBS_QUEUE_H
#define PACTFS_JOBS_QUEUE_H

#include "admin/admin.h"
#include "core/jobs/match.h"
#include "core/jobs/state.h"
#include "jobs/files.h"

/* volumes.c */
struct mounted_volume {
    char uuid[JOB_UUID_LEN + 1], dir[HOME_PATH_MAX];
};
/* The mount that holds a resolved path. False: it is in none that shows a volume as it is now. */
bool volume_holding(const char *path, struct mounted_volume *out);
/* Adds each mount point of PactFS that root or this user has made, with the key "dir". */
/* `identities`, unless NULL, gets for each a text that differs after a remount. */
void volume_mount_points(struct fields *dirs, struct fields *identities);

/* queue.c */
struct queue {
    const char *name; /* as the user wrote it */
    char path[HOME_PATH_MAX];
    struct mounted_volume volume;
    int dir, fresh, waiting, done, workers;
};
enum queue_access {
    QUEUE_LOOK,
    QUEUE_SUBMIT, /* an empty directory becomes a queue */
    QUEUE_SERVE,  /* a missing one, too */
};
/* An exit code. The descriptors stay open until the process ends. */
int queue_open(struct queue *queue, const char *name, enum queue_access access);
void queue_new_id(char id[JOB_ID_LEN + 1]);
/* Adds a machine's name, in lower case as nodes have it. */
void add_machine_name(struct fields *fields, const char *key, const char *name);

struct queue_workers {
    struct fields *list;
    uint32_t count;
};
/* The advertisements of those that live. `tidy`: removes the others. */
void queue_workers(const struct queue *queue, bool tidy, struct queue_workers *out);
void queue_workers_free(struct queue_workers *workers);

struct job {
    const struct queue *queue;
    char id[JOB_ID_LEN + 1];
    int dir;
    uid_t owner;
    struct fields fields;
    struct store_error damage; /* why no worker may run it, or "" */
    struct job_state state;
};
/* Finds it and reads it. False, with errno: ENOENT, or EACCES for another user's, whose `owner` is
 * set. job_close it in either case. */
bool job_open(const struct queue *queue, const char *id, struct job *job);
void job_close(struct job *job);
/* Reads job->state again. */
bool job_look(struct job *job);
/* Takes the job's lock without waiting: LOCK_EX or LOCK_SH. Closing the descriptor releases it. */
int job_lock(const struct job *job, int kind);
/* Does a worker run it? */
bool job_runs(const struct job *job);
/* `status` is empty if the entry has none. */
void job_status(const struct job *job, const char *entry, struct fields *status);
/* The entry that has its latest output; NULL: there is none. */
const char *job_latest(const struct job *job, char name[JOB_NAME_MAX]);
/* Gives it a result without running it, whose status has this field. EEXIST: it has one. */
bool job_conclude(const struct job *job, const char *key, const char *value);
/* Of a job with a result: drops its checkpoints, and moves it to done/. */
void job_retire(struct job *job);
/* Removes the checkpoints and stopped attempts below this number. */
void job_prune(const struct job *job, uint32_t below);

/* explain.c */
/* As in `jobs --json`; a job that waits gets "why" if `workers` is not NULL. */
json_t *job_json(const struct job *job, const struct queue_workers *workers);
json_t *worker_json(const struct fields *worker);
/* The best fit among the workers that suit a move's wish, which may be NULL. */
enum job_fit job_best_fit(const struct job *job, const struct queue_workers *workers,
                          const struct fields *wish);
/* Prints the "why" of job_json. */
void print_why(FILE *stream, const json_t *job);

#endif
