/* SPDX-License-Identifier: MIT
 *
 * prepared.h: transactions that are ready to take effect, or in the middle of it. The law is in
 * prepared.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PREPARED_H
#define PACTFS_REPLICA_CLIENTS_PREPARED_H

#include "core/replica/clients/call.h"
#include "core/txn/staged.h"
#include "core/txn/two_phase_locking.h"

struct clients;
struct message;
struct transaction;
struct object_version;

/* One transaction; made when it is about to be prepared, or found in the store. */
struct prepared {
    struct prepared *next;
    struct clients *clients;
    uint64_t txn;
    struct two_phase_owner owner; /* of what others may not use */
    struct staged staged;         /* as in the store; state SILENT: there is nothing yet */
    struct participants others;   /* as far as they have been heard of */
    uint64_t since, asked;        /* when it became so; when the others were asked last */
    const struct call *preparer;  /* its PREPARE, until that call ends */
    bool inherited;               /* an earlier primary has begun it */
    bool deciding;                /* an operation of this node's own carries out a decision */
};

struct preparations {
    struct prepared *first;
    struct stamp looked; /* prepared_hides: at the state after this record */
    bool hides;          /* its answer then */
    struct two_phase locks;
    struct call_list commits; /* whose answers wait for their steps */
};

/* Nobody else may use what the call's transaction has read and changed, from now on. BUSY: another
 * one that is prepared has some of it: to be tried again when prepared_blocks is false; ABORTED: it
 * has, and others would have to wait, too. */
enum err prepared_lock(struct call *call);
/* A call of a transaction ends. */
void prepared_leave(const struct call *call);
/* The operation PREPARE, or one that came with a decision, has ended, somehow. */
void prepared_look(struct clients *c, uint64_t txn);

/* Q9. Has this volume alone decided to commit the transaction, and not carried all of that out? */
bool prepared_has_steps(const struct clients *c, uint64_t txn);
/* The call is EXECUTED. True: it is such a commit; prepared_tick answers it after the last step. */
bool prepared_defers_answer(struct call *call);

/* What an operation has read or written: is somebody in the way? Then it is to be executed anew
 * when prepared_blocks is false. */
bool prepared_delays(struct call *call);
bool prepared_blocks(const struct call *call);
/* The same for one inode. */
bool prepared_bars(const struct clients *c, uint64_t ino, bool writes);
uint32_t prepared_count(const struct clients *c);
/* Does anybody have locks, so that the newest state may lack what others have seen elsewhere? */
bool prepared_unsettled(const struct clients *c);
/* When a commit began of which the state at `at` has a part, and not all; STAMP_ZERO: there is
 * none. */
enum err prepared_partly(struct clients *c, struct stamp at, struct stamp *began);
/* Is there one here now? Nobody is to see such a state. */
bool prepared_hides(struct clients *c);

void prepared_load(struct clients *c, uint64_t txn, uint64_t sub,
                   const struct object_version *version);
void prepared_tick(struct clients *c);
void prepared_end_all(struct clients *c); /* the reign ends: the next primary finds them */
/* Another participant asks how far this one is / answers. */
void prepared_asked(struct clients *c, uint32_t from, const struct message *message);
void prepared_told(struct clients *c, uint32_t from, const struct message *message);

#endif
