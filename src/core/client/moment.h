/* SPDX-License-Identifier: MIT
 *
 * moment.h: the client's side of reading a volume as it was (replica/clients/snapshot_read.c): an
 * executor that hands every operation on to another (client/session/remote.h) to be answered from
 * one earlier state.
 *
 * Law
 *   M1  All answers are of one state, from moment_begin to the end, whoever is the primary.
 *   M2  When that state is not kept any more by those who could answer, everything gets
 *       SNAPSHOT_GONE from then on, and `gone` is called.
 *   M3  Whoever wants to change something gets READ_ONLY, and nobody is asked.
 *   M4  A request that is refused although the state has begun, as for a chunk that was collected,
 *       ends with that error. Others go on.
 *   M5  A primary on another branch of the history has another state of that time, so M2 applies.
 */
#ifndef PACTFS_AGENT_MOMENT_H
#define PACTFS_AGENT_MOMENT_H

#include "core/base/timeline.h"
#include "core/client/executor.h"
#include "core/replica/barrier.h"

struct moment {
    struct executor executor; /* comes first */
    struct request request;   /* that begins it, or ends it */
    uint64_t txn;
    uint64_t time;            /* names the state: see FS_BEGIN_AT */
    uint64_t clock;           /* whose stamps those are, where replicas have no common ones; or 0 */
    struct ancestry ancestry; /* of `time`; may be empty */
    bool unproven;            /* M5: it was begun again where the history is unknown */
    bool named;               /* it is known which */
    bool of_snapshot;
    bool passes_barrier;              /* set it before it begins: core/replica/barrier.h */
    char left_out[BARRIER_NAMES_MAX]; /* whom that has named */
    bool begun, asking;
    enum err lost; /* not OK: M2 */
    struct request *waiting, **waiting_end;
    void (*gone)(void *ctx, enum err err); /* may be NULL */
    void *gone_ctx;
    void (*done)(void *ctx, enum err err);
    void *ctx;
};

/* `inner` stays the caller's and must outlive it. `txn`: not zero, never used before in its
 * session. */
void moment_init(struct moment *moment, struct executor *inner, uint64_t txn);
/* Nothing may be under way. */
void moment_free(struct moment *moment);

/* The state at `wall_ns`, nanoseconds since 1970 by the primary's clock; 0: the earliest that is
 * kept. done(ctx, err) once, maybe before it returns. SNAPSHOT_GONE: that is not kept (any more);
 * LIMIT: too many are read. */
void moment_begin(struct moment *moment, uint64_t wall_ns, void (*done)(void *ctx, enum err err),
                  void *ctx);
/* The same of the state that the time of a stamp names. */
void moment_begin_state(struct moment *moment, uint64_t time, void (*done)(void *ctx, enum err err),
                        void *ctx);
/* The same of a snapshot, by its inode number in their list. SNAPSHOT_GONE also from a gossip
 * replica that has not heard of it. */
void moment_begin_snapshot(struct moment *moment, uint64_t number,
                           void (*done)(void *ctx, enum err err), void *ctx);
/* The moment that was asked for; or that of the last change, or of the earliest state, if that is
 * what is read. */
uint64_t moment_wall_ns(const struct moment *moment);
/* Always OK: what the primary does not hear of is forgotten with the session. */
void moment_end(struct moment *moment, void (*done)(void *ctx, enum err err), void *ctx);

#endif
