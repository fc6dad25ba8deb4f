/* SPDX-License-Identifier: MIT
 *
 * queue.h: a job queue is a directory in a volume. core/jobs/state.h has its protocol.
 *
 *     new/ID            a job that is being written or removed
 *     waiting/ID        a job without a result: job, lock, in/, and its attempts
 *     done/ID           the same, so that workers need not look at it again
 *     workers/NAME      a worker's advertisement (core/jobs/match.h), locked while it lives;
 *                       also has its pulse (pulse.h), and as `patience` its --lost-after in ms
 *     checkpoints/      root's: CRIU images
 *
 * The first four are sticky and writable by all; a job's directory is its owner's alone. An
 * attempt has stdout, stderr, out/, workdir/, tmp/, vartmp/, shm/, caches/, and `status`:
 *
 *     worker, node, version, moves, warning...
 *     scratch          the path of its private directories on that node (J13)
 *     stored           "yes": nothing is left there
 *     kept             the path on that node of the files that the queue could not take
 *     elapsed          of a checkpoint: how long the job has run, in milliseconds
 *     exit, limit      of a result; the limit that ended it is "memory" or "time"
 *     error            why it was lost, or why the job has failed
 *     cancelled, grace of the result of a cancellation
 *     saved, from, to  of a checkpoint, with the wish of a move
 */
#ifndef PACTFS_JOBS_QUEUE_H
#define PACTFS_JOBS_QUEUE_H

#include "admin/admin.h"
#include "core/jobs/match.h"
#include "core/jobs/state.h"
#include "jobs/files.h"
#include "jobs/volumes.h"

#define JOB_WORKDIR "workdir" /* in an attempt: what the job has made or changed in $PACTFS_IN */
#define JOB_CACHES  "caches"  /* likewise: temporary files that nobody is likely to miss */

/* queue.c */
extern const char *const stream_names[2];
/* A job's own directories: their names in an attempt, and their paths in the sandbox. Those from
 * AREA_TMP on are for temporary files. */
enum { AREA_OUT, AREA_IN, AREA_TMP, AREA_VAR_TMP, AREA_SHM, AREAS };
extern const char *const area_names[AREAS], *const area_paths[AREAS];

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
/* J2, J11: may results be made through this mount now? NOTSUP, with the reason and the way out. */
enum err queue_check_mount(const struct queue *queue, struct store_error *error);
void queue_new_id(char id[JOB_ID_LEN + 1]);
/* Adds a machine's name, in lower case as nodes have it. */
void add_machine_name(struct fields *fields, const char *key, const char *name);

struct queue_workers {
    struct fields *list;
    uint32_t count;
};
/* The advertisements of those that live; a silent one gets "silent" and "paused". `tidy`: removes
 * the others. */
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
/* Does a worker hold that lock? */
bool job_is_locked(const struct job *job);
/* Does a worker run it, and is not known to be silent? */
bool job_runs(const struct job *job);
/* `status` is empty if the entry has none. */
void job_status(const struct job *job, const char *entry, struct fields *status);
/* That of its unfinished attempt; empty if it has none. */
void job_attempt_status(const struct job *job, struct fields *status);
/* The entry that has its latest output; NULL: there is none. */
const char *job_latest(const struct job *job, char name[JOB_NAME_MAX]);
/* Adds the names of its attempts, however they ended, oldest first, with the key "name". */
void job_entries(const struct job *job, struct fields *names);
bool job_entry_has_output(const struct job *job, const char *entry);
/* In the queue, or on its worker's disk. */
bool job_entry_has_files(const struct job *job, const char *entry);
/* Adds the worker of each returned attempt, with the key "from". */
void job_returned_by(const struct job *job, struct fields *workers);
/* Gives it a result without running it, whose status has this field. EEXIST: it has one. */
bool job_conclude(const struct job *job, const char *key, const char *value);
enum job_cancelling {
    CANCEL_FAILED, /* with errno; EEXIST: it has a result */
    CANCEL_DONE,
    CANCEL_ASKED, /* a worker will do it (J11) */
};
/* The result comes first; the worker then terminates the command. `grace_ms` NULL: the job's
 * own. */
enum job_cancelling job_cancel(const struct job *job, const uint64_t *grace_ms);
/* Of a job with a result: drops the checkpoints that this outdates, and moves it to done/. */
void job_retire(struct job *job);
/* Removes the checkpoints below this number, and such stopped attempts as have left nothing. */
void job_prune(const struct job *job, uint32_t below);

/* explain.c */
/* As in `job list --json`; a job that waits gets "why" if `workers` is not NULL. */
json_t *job_json(const struct job *job, const struct queue_workers *workers);
json_t *worker_json(const struct fields *worker);
/* The best fit among the workers that suit a move's wish, which may be NULL. */
enum job_fit job_best_fit(const struct job *job, const struct queue_workers *workers,
                          const struct fields *wish);
/* Should this worker leave the job to another? It should if the job has moved away from it, has met
 * a fault on it, or would get a read-only mount, and a worker without that drawback fits. */
bool job_prefers_others(const struct job *job, const struct fields *worker);
/* Adds sentences that say where an attempt's files are, with the key "note" (J13). */
void job_locate_files(const struct job *job, const char *entry, struct fields *notes);
/* Prints the "why" of job_json. */
void print_why(FILE *stream, const json_t *job);

#endif
