/* SPDX-License-Identifier: MIT
 *
 * schedule.h: who may read and change what, while transactions are under way: the contract's
 * `isolate`. The law is in schedule.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_SCHEDULE_H
#define PACTFS_REPLICA_CLIENTS_SCHEDULE_H

#include "core/env/env.h"
#include "core/fs/fs.h"
#include "core/txn/timestamp_ordering.h"
#include "core/txn/two_phase_locking.h"

struct clients;
struct call;
struct transaction;

struct schedule {
    struct two_phase locks;
    struct timestamps timestamps;
    struct env_timer wake; /* somebody's turn has come */
    bool woken;
    uint64_t begun; /* the greatest timestamp that was given */
};

enum schedule_answer {
    SCHEDULE_GO,
    SCHEDULE_WAIT,  /* schedule_wakes tells */
    SCHEDULE_ABORT, /* it can only be rolled back */
};

/* Of these objects nobody but their session, and whoever changes the inode, knows: they need no
 * locks. */
static inline bool lock_is_free(const struct object_key *key)
{
    return key->kind == OBJECT_SESSION || key->kind == OBJECT_ORPHAN || key->ino == 0;
}

void schedule_begin(struct transaction *t, bool elder);
/* It is about to read what its workspace needs, for this operation. */
enum schedule_answer schedule_reads(struct transaction *t, const struct fs_op *op);
/* Its operation has written what is in the workspace since the mark. */
enum schedule_answer schedule_writes(struct transaction *t, uint64_t mark);
/* It is about to commit. False: it waits; schedule_blocks says for how long. */
bool schedule_commits(struct transaction *t);
/* It can only be rolled back, or has ended: others may go on. */
void schedule_end(struct transaction *t);

/* Its operation waits, and would wait again. */
bool schedule_holds(const struct transaction *t);

/* A single operation is about to be committed. True: a transaction is in the way; when it is not
 * any more, `call` is executed anew. `asks` false: it does not wait. */
bool schedule_delays(struct call *call, bool asks);
/* Does a transaction rely on the file to stay as it is, stamps included? */
bool schedule_guards(struct clients *c, uint64_t ino);
bool schedule_blocks(const struct call *call); /* a single operation, or a commit: does it wait? */
void schedule_leave(struct call *call);        /* it has been committed, or is about to be freed */

/* Calls each(ctx, other) for some of those that it waits for, maybe more than once; it may end
 * them. */
void schedule_each_awaited(struct transaction *t,
                           void (*each)(void *ctx, struct transaction *other), void *ctx);
/* Somebody's turn may have come: those that wait are looked at soon. */
void schedule_wake(struct clients *c);
void schedule_tick(struct clients *c);
void schedule_free(struct clients *c); /* nobody is left */
void schedule_check(const struct clients *c);

#endif
