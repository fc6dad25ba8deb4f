/* SPDX-License-Identifier: MIT
 *
 * worker.h: the processes of a worker.
 *
 *     worker      worker.c, machine.c    advertises itself, and locks the jobs that fit
 *      attempt    attempt.c, results.c   one for each job; acts on files as the job's owner
 *       bwrap     sandbox.c              with the paths of system.c and bindings.c
 *        init     init.c                 process 1 of the sandbox; starts the command and CRIU
 *         command
 *
 * CRIU runs inside the sandbox. The job then shares all its namespaces with CRIU, which has no
 * mounts to dump: it could not dump those of FUSE. A new sandbox with the same paths restores it.
 */
#ifndef PACTFS_JOBS_WORKER_WORKER_H
#define PACTFS_JOBS_WORKER_WORKER_H

#include <signal.h>

#include "io/os/job_lease.h"
#include "jobs/pulse.h"
#include "jobs/queue.h"
#include "jobs/worker/homes.h"

/* The worker's signals to an attempt. */
#define SIGNAL_VACATE SIGUSR1 /* save the job if it can be saved; after a failure it goes on */
#define SIGNAL_STOP   SIGTERM /* likewise, but it ends in any case */
#define SIGNAL_ABORT  SIGINT  /* end it at once */

/* --- machine.c --- */

struct worker {
    struct queue queue;
    struct cell_home *home; /* NULL: a local volume, or a home that this user cannot read */
    char id[128];
    uint64_t slots, idle_after_s, lost_after_ms;
    bool idle, criu;
    const char *busy_if;
    struct fields fixed;   /* of its advertisement; also "bind" and "hide" for the sandbox */
    struct fields machine; /* the part of the advertisement that machine_look finds */
    struct fields shown;   /* "dir": the machine's directories that jobs see */
    struct fields hidden;  /* "hide": those in them that jobs do not see */
    struct home_index *homes;
    struct mounted_volumes mounts; /* the queue's is first */
    struct fields unfenced;        /* identities of the mounts that fail JL4 */
    int mount_table;               /* tells when they change */
    char scratch_path[HOME_PATH_MAX], kept_path[HOME_PATH_MAX];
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
/* A quick check of what all jobs need: the queue's mount, and space on the local disk. */
enum err machine_check(struct worker *worker, struct store_error *error);
/* Before each sandbox: that check, the mounts, and the homes to hide. */
enum err machine_prepare(struct worker *worker, struct store_error *error);
/* NOSPC if the local disk is full. */
enum err machine_check_disk(const struct worker *worker, struct store_error *error);

/* --- sandbox.c and init.c --- */

/* The descriptors of init. It reads lines "elapsed MS" (before a checkpoint), "start", "restore
 * PIPE PIPE", "signal N", "terminate GRACE_MS", "dump" and "check". It writes "ready", "limit time"
 * or "limit memory", "killed NAMES" of background processes, "grace-over", "exit CODE", and
 * "criu-ok" or "criu-failed" when CRIU has ended. At "frozen" (dumped, or restored but not yet
 * running) CRIU waits for the line "go" or "no". Init enforces the limits, since it never waits for
 * a volume. */
enum { INIT_ORDERS = 3, INIT_EVENTS, INIT_JOB, INIT_PROGRAM, INIT_INFO, INIT_FDS };
#define INIT_LINE_MAX 128u
#define INIT_JOB_PID  300 /* Linux never reuses lower numbers, so they are free for a restore */
#define INIT_CRIU_DIR "/run/criu"

/* False at the end of the pipe. */
bool init_read_line(int fd, char line[INIT_LINE_MAX]);
/* memory.c, for init: the bytes that all other processes use, in RAM or swap, without the page
 * cache. Up to `exact_above` it counts shared pages several times, which is much cheaper. */
uint64_t memory_in_use(uid_t user, gid_t group, uint64_t exact_above);

/* The volumes of a sandbox. */
struct bindings {
    struct binding {
        const char *path; /* the job's */
        char *source;     /* the worker's mount point */
        int subdir;       /* the directory in it that the job gets; -1: all of it */
        bool read_only;
    } list[JOB_PATHS_MAX];
    uint32_t count;
    struct watched_mount { /* one that the job can write to */
        char *dir;
        int fd;
        struct volume_state before; /* the job */
    } * watched;
    uint32_t watched_count;
    struct fields lacks; /* "lack": a sentence that may explain why the command fails */
};

struct sandbox {
    const struct worker *worker;
    char name[JOB_ID_LEN + 1]; /* in the worker's scratch directory */
    int dir, areas[AREAS], criu;
    struct timespec loaded; /* the local disk's time when the command could start; 0: not yet */
    struct bindings bindings;
    pid_t bwrap, init;
    uint64_t pid_namespace; /* its inode */
    int pinned_namespace;   /* so that no other gets its number while it has a lease */
    struct job_lease lease;
    int orders, events, output[2]; /* pipes; output: stdout and stderr */
};

/* Makes it, and waits until init is ready; nothing of the job runs yet. Call it with the worker's
 * own access to files, as sandbox_remove, which is due after a failure, too. NOENT: a directory of
 * the job is missing. Other errors are the machine's fault. */
enum err sandbox_make(struct sandbox *box, const struct worker *worker, const struct job *job,
                      struct store_error *error);
bool sandbox_order(const struct sandbox *box, const char *line);
/* Returns when all its processes have ended. Its pipes can still be read. */
void sandbox_stop(struct sandbox *box);
/* Its directory stays from salvage_begin until salvage_end. */
void sandbox_remove(struct sandbox *box);
/* Can a sandbox be made here, and does CRIU work in it if the worker offers that? */
enum err sandbox_probe(const struct worker *worker, struct store_error *error);

/* --- system.c, bindings.c: bubblewrap's command line, as fields with the key "word" --- */

/* In its directory. */
#define SANDBOX_HOSTS   "hosts"
#define SANDBOX_SHADOWS "shadows"
#define SANDBOX_ORIGIN  "origin" /* names the job, while the directory has files of it (J13) */

#define LINE_ADD(line, ...) line_add_words(line, (const char *const[]){__VA_ARGS__, NULL})
void line_add_words(struct fields *line, const char *const *words);
/* By itself bwrap would make them for the worker's user alone. */
void line_add_parents(struct fields *line, const char *path);
/* Binds `name` in the sandbox's directory to the path `inside`; `how` is bwrap's option. */
void sandbox_add_own(struct fields *line, const struct sandbox *box, const char *how,
                     const char *name, const char *inside);

/* Sets worker->shown, once. */
void system_find_shown(struct worker *worker);
/* Sets worker->hidden. */
enum err system_find_hidden(struct worker *worker, struct store_error *error);
bool system_write_hosts(int dir);
void system_add(struct fields *line, const struct sandbox *box, uid_t owner);

/* Errors as of sandbox_make. */
enum err bindings_open(struct sandbox *box, const struct job *job, struct store_error *error);
/* bwrap must have the `subdir` of binding N as descriptor INIT_FDS + N. */
void bindings_add(struct fields *line, const struct sandbox *box, const struct job *job);
/* J9, of a job that is frozen or has ended. IO: a mount's fault. Other errors: the volume has
 * refused the job's writes. */
enum err bindings_sync(const struct sandbox *box, struct fields *status, struct store_error *error);
void bindings_close(struct bindings *bindings);

/* --- results.c --- */

/* Stores $PACTFS_OUT, the changes in $PACTFS_IN and temporary files in an attempt's directory,
 * durably, and says so in `status`. Call it as the job's owner, after sandbox_stop. False: with
 * errno. */
bool results_store(const struct sandbox *box, const struct job *job, int attempt,
                   struct fields *status);
/* Removes from an attempt's directory what results_store, or a checkpoint, has put there. */
void results_remove(int attempt);
__attribute__((format(printf, 2, 3))) void status_warn(struct fields *status, const char *format,
                                                       ...);

/* --- salvage.c (J13); all but the sweep are called as the job's owner --- */

/* Before the command runs: the sandbox's directory now outlives the worker. False: with errno. */
bool salvage_begin(struct sandbox *box, const struct job *job);
/* Its files are safe, and a status in the queue says where. */
void salvage_end(const struct sandbox *box, const struct job *job);
/* Moves a file of an area, or with NULL the whole area, to where its owner can get it on this
 * machine. False: with errno. */
bool salvage_keep(const struct sandbox *box, const struct job *job, int area, const char *name);
/* Adds "kept" to the status, if anything was. */
void salvage_note_kept(const struct sandbox *box, struct fields *status);
/* For an attempt that ends without a result or a checkpoint. Stores its files, or else keeps them,
 * writes its status, and calls salvage_end. What fails is left to the sweep. */
void salvage_attempt(const struct sandbox *box, const struct job *job, int attempt,
                     struct fields *status);
/* Salvages the sandboxes of dead attempts, and removes the kept files of deleted jobs. */
void salvage_sweep(const struct worker *worker);

/* --- suspicions.c (J12) --- */

/* Of a job whose lock this worker has got: may its unfinished attempt still be alive? `suspicions`
 * is an object in which the function notes what it has seen. */
bool suspicion_is_young(json_t *suspicions, const struct job *job, uint64_t lost_after_ms);
/* Of a job whose lock this worker has not got. If a silent worker has it, fences that one's attempt
 * and gives the job a new lock file. `blocked` is like `suspicions`. True: try the lock again. */
bool suspicion_break_lock(json_t *blocked, const struct job *job, const struct pulse_watch *pulses);
/* J14, before a new attempt starts its command. Call it as the job's owner. */
void suspicion_outwait_lease(const struct job *job);
/* For a running attempt, from time to time. Replaces *lock if the job's lock was lost. */
void suspicion_refute(const struct job *job, int attempt, int *lock);

/* --- renewal.c (J14) --- */

/* Once in a process, as the job's owner: renews the lease while the attempt has this name. False:
 * with errno. */
bool renewal_start(struct job_lease *lease, const struct job *job, const char *attempt);
/* 0, or the errno of a failure. The job may then have got errors from its volumes. */
int renewal_error(void);
/* The lease is the caller's again. Does nothing without a renewal. */
void renewal_stop(void);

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

/* What an attempt tells its worker. */
struct attempt_report {
    enum {
        TROUBLE_NONE, /* whatever has happened is the job's own matter */
        TROUBLE_MACHINE,
        TROUBLE_OWNER, /* the queue has no space for this user */
    } trouble;
    struct store_error why;
};
/* In a process of its own that holds the job's lock. */
void attempt_run(const struct worker *worker, struct job *job, int lock,
                 struct attempt_report *report);

/* A line of the worker's log, on stderr. */
__attribute__((format(printf, 1, 2))) void worker_log(const char *format, ...);

#endif
