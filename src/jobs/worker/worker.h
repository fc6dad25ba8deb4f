/* SPDX-License-Identifier: MIT
 *
 * worker.h: the processes of a worker.
 *
 *     worker      worker.c, machine.c    advertises itself, and locks the jobs that fit
 *      attempt    attempt.c, criu.c      one for each job; acts on files as the job's owner
 *       bwrap     sandbox.c
 *        init     init.c                 process 1 of the sandbox; starts the command and CRIU
 *         command
 *
 * CRIU runs inside the sandbox. The job then shares all its namespaces with CRIU, which has no
 * mounts to dump: it could not dump those of FUSE. A new sandbox with the same paths restores it.
 */
#ifndef PACTFS_JOBS_WORKER_WORKER_H
#define PACTFS_JOBS_WORKER_WORKER_H

#include <signal.h>

#include "jobs/queue.h"

/* The worker's signals to an attempt. */
#define SIGNAL_VACATE SIGUSR1 /* save the job if it can be saved; after a failure it goes on */
#define SIGNAL_STOP   SIGTERM /* likewise, but it ends in any case */
#define SIGNAL_ABORT  SIGINT  /* end it at once */

/* --- machine.c --- */

struct worker {
    struct queue queue;
    struct cell_home *home; /* NULL: the volume is on this machine alone */
    char id[128];
    uint64_t slots, idle_after_s;
    bool idle, criu;
    const char *busy_if;
    struct fields fixed;   /* of its advertisement; also "bind" and "hide" for the sandbox */
    struct fields machine; /* the part of the advertisement that machine_look finds */
    struct fields mounts;  /* "mount": a UUID, a blank and where it is mounted */
    struct fields asked;   /* "mount": a UUID, a blank and the identity of each mount */
    int mount_table;       /* tells when they change */
    char scratch_path[HOME_PATH_MAX];
    int scratch; /* on the local disk; this user's alone */
    int signals; /* a signalfd */
    int alive;   /* a pipe that is closed when the worker has died */
};

/* From the command line. An exit code. */
int machine_configure(struct worker *worker, const struct arguments *arguments);
/* Finds mounts, labels and replicas. What the cell does not answer stays as it was. */
void machine_look(struct worker *worker);
/* With --idle: why the machine is in use, or NULL. */
const char *machine_in_use(const struct worker *worker);
/* Where this machine has mounted the volume, or NULL. */
const char *machine_mount(const struct worker *worker, const char *uuid);

/* --- sandbox.c and init.c --- */

/* The descriptors of init. It reads lines "start", "restore PIPE PIPE", "signal N", "dump" and
 * "check". It writes "ready", "exit CODE", and "criu-ok" or "criu-failed" when CRIU has ended. At
 * "frozen" (dumped, or restored but not yet running) CRIU waits for the line "go" or "no". */
enum { INIT_ORDERS = 3, INIT_EVENTS, INIT_JOB, INIT_PROGRAM, INIT_INFO, INIT_FDS };
#define INIT_LINE_MAX 128u
#define INIT_JOB_PID  300 /* Linux never reuses lower numbers, so they are free for a restore */
#define INIT_CRIU_DIR "/run/criu"

/* False at the end of the pipe. */
bool init_read_line(int fd, char line[INIT_LINE_MAX]);

enum { AREA_OUT, AREA_IN, AREA_TMP, AREAS }; /* the job's own directories */
extern const char *const area_names[AREAS];

struct sandbox {
    const struct worker *worker;
    char name[JOB_ID_LEN + 1]; /* in the worker's scratch directory */
    int dir, areas[AREAS], criu;
    pid_t bwrap, init;
    int orders, events, output[2]; /* pipes; output: stdout and stderr */
};

/* Makes it, and waits until init is ready; nothing of the job runs yet. Call it with the worker's
 * own access to files, as sandbox_remove, which is due after a failure, too. */
enum err sandbox_make(struct sandbox *box, const struct worker *worker, const struct job *job,
                      struct store_error *error);
bool sandbox_order(const struct sandbox *box, const char *line);
/* Returns when all its processes have ended. Its pipes can still be read. */
void sandbox_stop(struct sandbox *box);
void sandbox_remove(struct sandbox *box);
/* Removes what workers that were killed have left on the local disk. */
void sandbox_sweep(const struct worker *worker);
/* Can a sandbox be made here, and does CRIU work in it if the worker offers that? */
enum err sandbox_probe(const struct worker *worker, struct store_error *error);

/* --- criu.c; all need root's access to files --- */

/* Of a frozen job: checks that the image is complete, and stores it for checkpoint `number`. */
enum err criu_store(const struct sandbox *box, const struct job *job, uint32_t number,
                    struct store_error *error);
/* Fetches an image, and orders its restore. */
enum err criu_restore(const struct sandbox *box, const struct job *job, uint32_t number,
                      struct store_error *error);
/* J7, of a job that is restored and frozen. */
enum err criu_verify(const struct sandbox *box, struct store_error *error);
/* Why CRIU has failed, from its log. Returns IO. */
enum err criu_failure(const struct sandbox *box, struct store_error *error);
/* Removes a job's images below this number, or with NULL those of all jobs that have ended. */
void criu_prune(const struct queue *queue, const struct job *job, uint32_t below);

/* --- attempt.c --- */

/* In a process of its own that holds the job's lock. False: the worker itself is in trouble. */
bool attempt_run(const struct worker *worker, struct job *job);

/* A line of the worker's log, on stderr. */
__attribute__((format(printf, 1, 2))) void worker_log(const char *format, ...);

#endif
