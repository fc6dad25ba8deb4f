/* SPDX-License-Identifier: MIT
 *
 * request.h: one operation on a volume, from who asks to who executes, and back.
 *
 * On its way it passes through layers (core/client). One that wants to hear of its end before the
 * layer above does puts itself on top of the request's layers, and takes itself away again before
 * it lets the answer go on.
 */
#ifndef PACTFS_REPLICA_REQUEST_H
#define PACTFS_REPLICA_REQUEST_H

#include "core/fs/fs.h"
#include "core/metrics/waits.h"
#include "core/replica/starved.h"
#include "core/store/store.h"
#include "core/txn/execution.h"

struct chunk_direct;
struct chunk_share;
struct replica;
struct edition;
struct request;

#define REQUEST_LAYERS 6u

struct request_layer {
    void *owner;
    void (*done)(struct request *request); /* of the layer above */
};

/* Whose write-back errors a sync reports: client/cache/write_errors.h. */
struct sync_target {
    uint64_t ino;               /* 0: only those of which no sync has told */
    uint64_t file, newest_file; /* numbers of open files, which grow; 0: it has none */
    bool peeks;                 /* the next sync reports them, too */
};

/* The processes of one user in one process group: client/journal/fencing.h. */
struct program_id {
    uint32_t group; /* 0: the caller is unknown */
    uint32_t uid;
};

/* The caller owns the memory until the request has finished and request_end was called. */
struct request {
    /* in: fill these after request_begin */
    struct fs_op op; /* name/value memory must live until it finished; op.now 0 means: whoever
                        executes sets the time */
    bool durable;    /* finish only after everything committed so far, this included, is durable */
    bool track;      /* `seen` is wanted */
    bool merges;     /* it carries another replica's changes, which `size` does not limit */
    bool answered;   /* whoever asks for the change has answered it already */
    bool by_job;     /* its caller may act only while it has a lease: io/fuse/job_fence.h */
    uint64_t token;  /* names the call across a restart: client/journal/restart.h; or 0 */
    /* The next change of a batch, or NULL. replica_execute makes all of them in this request's
     * workspace, and commits all or none. Of a follower it uses only `op` and `result`. */
    struct request *follower;
    struct sync_target target;
    struct program_id program;   /* of a change, a lock or a sync */
    uint8_t *into;               /* FS_READ: where the data goes, op.length bytes */
    struct chunk_direct *direct; /* its data bypasses the replica: core/chunk/direct.h; or NULL */
    /* For replica control, before each commit of the request: adds by ws_put what is committed with
     * it, or refuses the commit with an error, which ends the request. Also before the last of
     * several steps, should there be nothing left to change. If it commits a record of its own, it
     * answers CONFLICT, and the request runs again. NULL: nothing to say */
    enum err (*record)(struct request *request);
    /* The answer is fixed: what was read is the newest there is, and, when err is OK, what was
     * written is committed at `stamp`. Both are in `ws`. NULL: nothing to say */
    void (*agreed)(struct request *request);
    /* Reads what was there then, and changes nothing; the store must be able to (store_pin,
     * store_readable). STAMP_ZERO: what is there now */
    struct stamp at;
    struct stamp commit_at;  /* greater than all before; several steps take the next ones, too.
                                STAMP_ZERO: whoever commits takes one */
    struct edition *edition; /* what an open file sees, client/transaction/editions.h; or NULL */
    bool by_name;            /* but the request does not come through an open file */
    uint8_t misses;          /* how often client/moment.c has asked for its state again */
    struct budget budget;    /* request_begin sets BUDGET_OF_REQUEST (budget.h) */
    uint32_t trim_max;       /* as that of fs_volume. It shrinks if the file has many extents */
    struct waited waited;    /* out; grows while it is executed, as often as that is */
    /* out */
    enum err err;
    struct stamp seen;       /* when tracked: the answer rests on nothing behind it */
    struct fs_result result; /* its memory lives until request_end */
    struct stamp stamp;      /* of the commit, STAMP_ZERO when nothing was written */
    bool parted; /* the change may be undone yet, or has been: replica/gossip/optimistic */
    /* For how long whoever gets the answer may keep it without asking again, unless the agent says
     * otherwise meanwhile (remote_options.recalled); 0: not at all. Set by agents with leases. */
    uint64_t keep_ns;
    /* Of a LOOKUP, or a READDIR with attributes: until they have been recalled, nobody else sees a
     * change of what was found, and of the directory that it was found in. */
    bool alone;
    bool outer; /* it has changed the volume itself, and not the edition that it names */
    /* A job's change has met a suspension. After LOCK_LOST it may be repeated under a new lease. */
    bool withdrawn;
    /* private to whoever executes: replica/execute.c */
    struct store_sync sync;
    struct store_read read;
    struct replica *replica;
    struct request *next; /* in the queue of whoever has it */
    struct starving starving;
    struct stamp began; /* what was committed last when the attempt began */
    uint32_t attempts;  /* how often it lost against another */
    uint8_t stage;      /* enum stage in execute.c */
    bool awaited;       /* something else may have run since the first answer to this attempt */
    bool entered;       /* a call into the store that may answer at once is under way */
    bool (*is_locked)(void *request, uint64_t ino); /* in: as that of struct apart; or NULL */
    struct chunk_share *share;                      /* of an attempt at such a copy; else NULL */

    /* All above but `budget` is zero after request_begin; what follows stays as it is. */
    void (*done)(struct request *request); /* in: runs once, unless the call answered true */
    void *ctx;                             /* in */
    struct request_layer layers[REQUEST_LAYERS];
    uint8_t layer_count;
    bool ready; /* ws is initialised */
    struct workspace ws;
};

/* Prepares a request for (another) use: keeps its workspace memory, and who hears of its end. A
 * zeroed struct may be begun. */
void request_begin(struct request *request);
/* It did not get its answer, and will be asked again: what it asks stays, the rest is as after
 * request_end and request_begin. */
void request_again(struct request *request);
/* After the end: gives back what the result held (keeps memory for the next use) / frees all of it.
 */
void request_end(struct request *request);
void request_free(struct request *request);
/* request_free, also of a request that was under way when whoever executed it was abandoned. */
void request_abandon(struct request *request);

/* Has it ended with LIMIT because of its budget? */
bool request_overran(const struct request *request);

/* From now on `done` runs at the end, in place of the one that the layer above has set. */
void request_push(struct request *request, void *owner, void (*done)(struct request *request));
/* The end of the layer that came last, whose owner it returns: request->done is what it was. */
void *request_pop(struct request *request);
/* That owner, who goes on waiting for the end. */
void *request_owner(const struct request *request);

#endif
