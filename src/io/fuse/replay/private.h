/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the replay share.
 *
 *   replay.c    takes events from the feed, and runs the replayer
 *   plan.c      the calls that raise one event
 *   gate.c      the mount's answers to those calls
 *   process.c   the replayer itself
 *   shadow.c    the names that this mount has shown
 *   arrivals.c  second events for directories that watchers may have given up on
 *   rescan.c    events for a gap in the feed
 */
#ifndef PACTFS_IO_FUSE_REPLAY_PRIVATE_H
#define PACTFS_IO_FUSE_REPLAY_PRIVATE_H

#include "core/base/assert.h"
#include "core/client/session/watcher.h"
#include "io/fuse/private.h"
#include "io/fuse/replay/process.h"
#include "io/fuse/replay/replay.h"
#include "io/fuse/replay/shadow.h"

struct step {
    enum replay_call call;
    struct site at, from; /* as in replay_job */
    uint64_t ino;         /* of the event; ASIDE, DROP: the inode that gets the secret name */
    bool is_dir;
    bool on_ghost; /* MODIFY, ATTRIB, CLOSE: not on the inode itself */
    uint32_t tries;
    uint64_t nodeid; /* RENAME of a directory whose watches move with it: the kernel's; or 0 */
};

#define PLAN_STEPS 32u

struct plan {
    struct step steps[PLAN_STEPS]; /* a stack: the last is next */
    uint32_t count;
    struct step change; /* the event, as one step */
    uint64_t time_ns;   /* of the event; 0: a rescan has found it */
    bool active;        /* an event is being replayed */
    bool missed;        /* one of its directories could not be reached */
    bool disturbed;     /* as in struct arrival */
};

/* What the gate has seen of the step that the replayer has. */
struct sitting {
    const struct step *step; /* NULL: it has none */
    bool greeted;            /* GREET: the request had the replayer's process ID */
    bool lied;               /* the name that it takes away leads to a ghost */
    bool named;              /* ASIDE, DROP: the secret name has led to the inode */
    struct fs_attr blocker;  /* the inode whose directory entry had to stay; ino 0: none */
};

/* A directory whose entry has a secret name, until the kernel finds it by its real one. */
struct aside {
    uint64_t ino; /* 0: there is none */
    struct site home;
};

struct rescan {
    struct request request;
    struct hash_table pending, listed; /* directories */
    struct fs_attr dir;                /* that is being listed; ino 0: none */
    uint64_t cookie;
    uint64_t since_ns;   /* changes from then on may have been missed; 0: none */
    uint64_t due_ns;     /* it may begin then */
    uint64_t resumes_ns; /* it lists nothing before then */
    bool begun, waits;
    struct text events;
    struct bytes unread; /* of `events` */
};

enum repeat_cause { REPEAT_RENAMED, REPEAT_DISTURBED };

/* A pass over the arrivals, for those that watchers may have given up on. */
struct repeat {
    enum repeat_cause cause;
    uint64_t below;     /* RENAMED: that directory */
    uint64_t since_ns;  /* RENAMED: the rename's commit, or a time before it */
    uint32_t next, end; /* in the ring; equal: none is left */
};

struct replay {
    struct mount *mount;
    struct shadow *shadow;
    struct replay_memory *memory;   /* in the shadow: it outlives the process */
    int lock;                       /* the file that the replayer has locked */
    pid_t replayer;                 /* that had the lock when it was last asked; 0: none */
    struct replay_channel *channel; /* NULL: this process has no replayer */
    enum { REPLAY_STOPPED, REPLAY_STARTING, REPLAY_RUNS } state;
    struct watcher *watcher; /* or NULL */
    struct env_timer timer;
    uint64_t began_ns; /* since 1970 */
    int complained;    /* the last errno that the log has */
    struct plan plan;
    struct sitting sitting;
    struct aside aside;
    struct rescan rescan;
    struct repeat repeat;
    struct hash_table scans; /* the open directories */
    uint64_t repeats_due_ns; /* of disturbed arrivals, on the monotonic clock; 0: none */
};

/* --- replay.c --- */

void replay_advance(struct replay *replay);
/* Says why events are missing, once for each errno in a row. */
void replay_complain(struct replay *replay, int error);

/* --- plan.c --- */

/* The event comes from the feed, or from a rescan. */
void replay_plan(struct replay *replay, const struct event *event);
/* Brings back the entries that an earlier process has left aside. */
void plan_restore(struct replay *replay);
/* Describes the next step, which stays on the stack. False: the event is done. */
bool plan_job(struct replay *replay, struct replay_job *job);
void plan_result(struct replay *replay, const struct replay_result *result);

/* --- gate.c --- */

/* Asks the kernel which process has the lock. */
void gate_identify(struct replay *replay);
void gate_secret(const struct replay *replay, uint64_t ino, char name[REPLAY_SECRET_MAX]);
/* Did the kernel get this inode under the name, and does it still hold it? */
bool gate_is_cached(struct replay *replay, const struct site *site, uint64_t ino);

/* --- arrivals.c --- */

/* A directory's creation or rename has been replayed. */
void arrivals_note(struct replay *replay, const struct plan *plan);
/* A lookup has not found this name. True: that has scheduled a repeat. */
bool arrivals_disturb(struct replay *replay, uint64_t dir, struct bytes name);
/* The disturbed arrivals are repeated soon. The caller lets replay_advance run. */
void arrivals_schedule(struct replay *replay);
/* The next event to repeat, valid until the shadow changes. False: there is none. */
bool arrivals_next(struct replay *replay, struct event *out);

/* --- rescan.c --- */

/* Changes in `dir` from `since_ns` on may have been missed. Directory 0 stands for all. */
void rescan_want(struct replay *replay, uint64_t dir, uint64_t since_ns);
/* Anything may have changed, however old it looks. */
void rescan_restart(struct replay *replay);
enum rescan_state { RESCAN_IDLE, RESCAN_WAITS, RESCAN_EVENT };
/* `feed_is_idle` lets a rescan of single directories begin. After WAITS, replay_advance runs. */
enum rescan_state rescan_next(struct replay *replay, bool feed_is_idle, struct event *out);
void rescan_free(struct replay *replay);

static inline uint64_t replay_wall_ns(const struct replay *replay)
{
    return replay->mount->env->ops->wall_ns(replay->mount->env);
}

#endif
