/* SPDX-License-Identifier: MIT
 *
 * isolated.h: the client's side of one transaction: an executor that hands every operation on to
 * another (client/session/remote.h) as a part of it. An agent and a mount over it see the volume as
 * it was when the transaction began, with what they changed themselves, and are the only ones to
 * see it.
 *
 * Law
 *   I1  An operation that was answered without an error was carried out in the transaction.
 *   I2  isolated_commit answers OK when all of that has taken effect, at one moment between the
 *       call and its answer; IO when it is not known; after any other answer nothing of it has.
 *   I3  A transaction that changed nothing is not judged: all that it saw was true at the moment
 *       at which it began, so it commits, whatever has happened since.
 *   I4  A lock of the transaction itself (txn_view.h) is the session's, and ends with it. A
 *       transaction that has lost one does not commit.
 */
#ifndef PACTFS_AGENT_ISOLATED_H
#define PACTFS_AGENT_ISOLATED_H

#include "core/client/executor.h"
#include "core/txn/participant.h"

struct isolated {
    struct executor executor; /* comes first */
    struct request request;   /* begin, commit, roll back */
    uint64_t txn;
    int64_t began; /* of one over several volumes: the same time for all (joint.c); 0: alone */
    struct bytes volumes; /* then: all of them, 16 bytes each */
    enum err broken;      /* why it cannot commit any more, or OK */
    bool used, changed;
    bool repeatable;       /* in, for isolated_begin: core/txn/repeatable.h */
    uint32_t attempt_ms;   /* in, for one that begins alone: how long its last attempt took; or 0 */
    bool locks;            /* it holds one outside: I4 */
    bool parted;           /* it has committed, and may be undone yet (request.h) */
    uint32_t commit_flags; /* FS_COMMIT_* */
    struct {
        enum fs_code code;
        uint32_t flags;
        struct bytes participants;
    } last;         /* asked for when all files are sealed */
    bool seals;     /* files that it makes are sealed when it commits (fs/setattr.c) */
    uint64_t *made; /* these */
    uint32_t made_count, made_room;
    struct fs_cred maker;                  /* of the last */
    void (*lost)(void *ctx, enum err err); /* `broken` is not OK from now on; may be NULL */
    void *lost_ctx;
    void (*done)(void *ctx, enum err err);
    void *ctx;
};

/* `inner` stays the caller's and must outlive it. `txn`: below 2^63, not zero, never used before in
 * its session. */
void isolated_init(struct isolated *isolated, struct executor *inner, uint64_t txn);
/* Nothing may be under way. */
void isolated_free(struct isolated *isolated);

/* done(ctx, err) once, maybe before it returns. `alone`: it was ABORTED too often before; others'
 * changes wait for it, for a moment. LIMIT: there are too many. */
void isolated_begin(struct isolated *isolated, bool alone, void (*done)(void *ctx, enum err err),
                    void *ctx);
/* Nothing else may be under way. ABORTED: others have changed what it had read; SNAPSHOT_GONE: its
 * primary failed, or its session ended; both: try again, from the beginning. LIMIT: it changes more
 * than fits. */
void isolated_commit(struct isolated *isolated, void (*done)(void *ctx, enum err err), void *ctx);
/* Always OK: what its primary does not hear of is forgotten with the session. */
void isolated_roll_back(struct isolated *isolated, void (*done)(void *ctx, enum err err),
                        void *ctx);

/* --- as one of several participants: see joint.c --- */

/* As commit, but it takes effect when that is decided: what was asked for is kept in the volume.
 * `participants`: as staged_encode gives them; valid until `done`. `reads`: it has changed nothing,
 * and only says whether what it read is as it was. */
void isolated_prepare(struct isolated *isolated, struct bytes participants, bool reads,
                      void (*done)(void *ctx, enum err err), void *ctx);
/* As isolated_commit; the volume remembers it for the others. */
void isolated_commit_first(struct isolated *isolated, struct bytes participants,
                           void (*done)(void *ctx, enum err err), void *ctx);
/* ABORTED: it cannot do so any more. */
void isolated_decide(struct isolated *isolated, enum decision decision,
                     void (*done)(void *ctx, enum err err), void *ctx);

/* It cannot commit any more, for a reason that the caller knows. The first one counts. */
void isolated_break(struct isolated *isolated, enum err err);

#endif
