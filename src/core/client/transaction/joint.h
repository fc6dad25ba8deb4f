/* SPDX-License-Identifier: MIT
 *
 * joint.h: the client's side of one transaction over several volumes: the coordinator of a
 * two-phase or three-phase commit (core/txn/two_phase_commit.h, three_phase_commit.h). Each volume
 * is a participant; its part of the transaction is an executor of its own (isolated.h).
 *
 * Law
 *   K1  joint_commit answers OK when the transaction has been committed: everything in all volumes
 *       takes effect, whatever fails from then on; IO: that is not known. After any other answer
 *       nothing of it has taken effect, nor will.
 *   K2  Whoever reads in one volume what the transaction has written finds it in the others, too.
 *   K3  Nobody depends on this process once all have prepared: when it is gone, participants settle
 *       it themselves.
 */
#ifndef PACTFS_AGENT_JOINT_H
#define PACTFS_AGENT_JOINT_H

#include "core/base/arena.h"
#include "core/client/transaction/isolated.h"

struct joint;

struct joint_part {
    struct isolated isolated; /* the executor for operations on this volume */
    uint8_t volume[16];
    const uint8_t *cell; /* the UUID of the cell that has the volume now; or NULL, in all parts */
    /* of joint.c */
    struct joint *joint;
    enum err err;   /* of what was asked last */
    bool busy;      /* an answer is awaited */
    bool takes;     /* it takes part in the commit */
    bool informed;  /* it was told that it is committed */
    uint32_t place; /* among those that do */
    struct bytes participants;
};

enum joint_phase {
    JOINT_IDLE,
    JOINT_BEGIN,
    JOINT_JUDGE,     /* nothing was changed: are all reads of one moment? */
    JOINT_PREPARE,   /* phase one */
    JOINT_PRECOMMIT, /* 3pc: phase two */
    JOINT_DECIDE,    /* 2pc: the first commits */
    JOINT_TELL,      /* all are told the decision */
    JOINT_FORGET,    /* nobody is in doubt any more */
    JOINT_END,
};

struct joint {
    struct joint_part parts[PARTICIPANTS_MAX];
    uint32_t count;
    bool three_phase;
    /* The outcome is known, and was told; nothing is under way any more: it may be freed. May be
     * NULL. */
    void (*ended)(void *ctx);
    void *ctx;
    /* of joint.c */
    enum joint_phase phase;
    struct arena arena;
    bool told, entered, again; /* told: the outcome */
    void (*done)(void *ctx, enum err err);
    void *done_ctx;
};

/* Nothing to free but by joint_free. `txn`: as of isolated_init, for all volumes; `began`: the wall
 * clock, not 0. */
void joint_init(struct joint *joint, uint64_t txn, int64_t began);
/* Adds a volume, before it begins; at most PARTICIPANTS_MAX. */
struct joint_part *joint_add(struct joint *joint, struct executor *inner, const uint8_t volume[16]);
/* Nothing may be under way. */
void joint_free(struct joint *joint);

/* As isolated_begin, _commit and _roll_back, but that a commit ends it, whatever it is answered, as
 * does a beginning that fails. `done` runs once; when it has ended, `ended` follows, maybe much
 * later: a participant may be out of reach. */
void joint_begin(struct joint *joint, bool alone, void (*done)(void *ctx, enum err err), void *ctx);
void joint_commit(struct joint *joint, void (*done)(void *ctx, enum err err), void *ctx);
void joint_roll_back(struct joint *joint, void (*done)(void *ctx, enum err err), void *ctx);
/* For `done` of a commit that was answered OK: may it be undone yet? Only where both sides of a cut
 * go on (replicate = available-optimistic). */
bool joint_parted(const struct joint *joint);
/* Why it cannot commit any more, or OK. */
enum err joint_broken(const struct joint *joint);

#endif
