/* SPDX-License-Identifier: MIT
 *
 * waits.h: why a controller does not take its step. A step function returns a controller_step, so
 * it cannot leave work undone without naming a cause. The plane keeps the waits, and commands, the
 * log and the diagnosis only present them.
 *
 * Invariants
 *   WA1  A wait has a cause. If a node is to blame for such a cause, the wait names that node.
 *   WA2  A controller has at most one wait for each subject. The wait keeps its age when the cause
 *        changes, and loses it when the work advances.
 *   WA3  A wait ends unless its controller renews it at each tick.
 *   WA4  An advised command is one that the catalog's present state permits. If it deletes data or
 *        lowers a volume's tolerance, the report says what it loses.
 */
#ifndef PACTFS_CORE_CELL_WAITS_H
#define PACTFS_CORE_CELL_WAITS_H

#include "core/registry/records.h"

#define WAITS_MAX 512u /* on one node; further ones are dropped */
#define WAITS_SHOWN_NS \
    UINT64_C(3000000000) /* every step takes a moment: commands hide younger ones */
#define WAITS_LOGGED_NS  UINT64_C(10000000000)
#define WAITS_DETAIL_MAX 200u

struct cell_volume;
struct plane;
struct wait_report;

enum controller {
    CONTROLLER_MEMBERS,   /* of the registry; the subject is the cell */
    CONTROLLER_DEPARTURE, /* the subject is the node that leaves; for the others, the volume */
    CONTROLLER_MOVE,      /* of a replica */
    CONTROLLER_REPAIR,
    CONTROLLER_BALANCE,
    CONTROLLER_TRANSFER, /* a move between cells */
    CONTROLLER_PROMOTION,
    CONTROLLER_DRAIN, /* of a data disk, or of the chunks of a node */
    CONTROLLERS
};

/* In brackets: the fields of struct cell_wait that it has. */
enum awaited {
    AWAIT_NOTHING,
    AWAIT_REGISTRY,  /* it does not answer, or has refused a change [detail or ""] */
    AWAIT_NODE_DOWN, /* [node] */
    AWAIT_UPGRADE,   /* [node] */
    /* a replica that is not current */
    AWAIT_REPLICA, /* its node runs, but the primary does not hear it [node] */
    AWAIT_DISK,    /* full, or read-only [node] */
    AWAIT_COPY,    /* [node, progress] */
    AWAIT_UNSENT,  /* it is to be removed, and may have the only copy of changes [node] */
    /* a spare for a new replica */
    AWAIT_SPACE,     /* [node, bytes that are needed] */
    AWAIT_SLOTS,     /* it has as many replicas as a node may have [node] */
    AWAIT_PINS,      /* they exclude every spare */
    AWAIT_NODES,     /* the cell has no spare */
    AWAIT_GROUP,     /* the volume has GROUP_MAX replicas */
    AWAIT_OWNER,     /* of a Byzantine volume */
    AWAIT_ELSEWHERE, /* the replicas belong to a move between cells, or to a standby */
    /* the primary */
    AWAIT_PRIMARY,   /* it runs, but does not serve or answer [node] */
    AWAIT_SUCCESSOR, /* no other replica has data */
    AWAIT_HAND_OVER, /* the last one has failed [node, detail] */
    AWAIT_CLIENT,    /* [detail: its name, and what it holds] */
    AWAIT_ACCESS,    /* of a client, in the new cell [detail likewise] */
    AWAIT_MOUNTS,    /* they have yet to learn of a new node [node] */
    AWAIT_CALM,      /* balance.c, BL3 and BL5 */
    /* chunks */
    AWAIT_CHUNKS,  /* the primaries move or count them [bytes, progress] */
    AWAIT_RELEASE, /* of a rescued volume */
    AWAIT_UNREADABLE,
    AWAIT_CHUNK_DISK, /* no other disk qualifies */
    AWAIT_PURGE,      /* of a deleted volume, which can be restored */
    /* the registry's members */
    AWAIT_PORTS,   /* its node runs, but the member does not answer [node, ports or zeros] */
    AWAIT_ETCD,    /* [node, detail] */
    AWAIT_LEARNER, /* it has yet to become a voter [node] */
    AWAIT_ORPHAN,  /* a learner that belongs to no node keeps the next one out */
    AWAIT_HEIR,    /* the last voter leaves, and no node has taken over */
    /* another cell [detail] */
    AWAIT_SOURCE,   /* it does not answer */
    AWAIT_TARGET,   /* not all replicas there answer */
    AWAIT_TRANSFER, /* [progress] */
    AWAIT_SWITCH,   /* the last attempt was given up */
    AWAITED_KINDS
};

struct cell_wait {
    enum controller controller;
    enum awaited cause;
    uint32_t leaver;              /* of CONTROLLER_DEPARTURE */
    char volume[RECORD_NAME_MAX]; /* "": none is concerned */
    uint8_t uuid[16];
    bool of_replicas; /* the volume is part of the subject, and not only of the cause */
    uint32_t node;    /* that is to blame; 0: none */
    uint16_t ports[2];
    uint64_t bytes;
    uint64_t progress; /* a number that changes whenever the work advances */
    char detail[WAITS_DETAIL_MAX];
    /* set by waits_note */
    uint64_t since_ns;
    bool renewed, logged;
};

struct controller_step {
    enum step_outcome {
        STEP_IDLE = 1, /* nothing is to be done, or another node's controller answers for it */
        STEP_ACTED,    /* a step has begun, or is under way */
        STEP_WAITS,
    } outcome;
    struct cell_wait wait;
};

static inline struct controller_step step_idle(void)
{
    return (struct controller_step){.outcome = STEP_IDLE};
}

static inline struct controller_step step_acted(void)
{
    return (struct controller_step){.outcome = STEP_ACTED};
}

/* --- waits.c --- */

struct controller_step step_waits(enum awaited cause, uint32_t node);
struct controller_step step_waits_because(enum awaited cause, uint32_t node, const char *detail);
/* Says whose step it is. `volume` may be NULL: one that the wait has already then stays. */
struct controller_step step_of(struct controller_step step, enum controller controller,
                               const struct cell_volume *volume);

/* Each controller's step goes here, once for each subject and tick. */
void waits_note(struct plane *plane, const struct controller_step *step);
/* WA3; at the end of a tick. */
void waits_sweep(struct plane *plane);
uint64_t waits_age_ns(const struct plane *plane, const struct cell_wait *wait);
/* That controller's wait for the volume, on this node; or NULL. Valid until the next tick. */
const struct cell_wait *waits_of_volume(const struct plane *plane, const struct cell_volume *volume,
                                        enum controller controller);

/* --- wait_words.c --- */

bool awaited_blames(enum awaited cause); /* a node */
/* It ends by itself, and is no fault. */
bool waits_is_routine(const struct cell_wait *wait);
/* WA4. The report's texts are in the arena. A routine wait has no remedy, and one that was not
 * noted has the age 0. */
struct wait_report waits_report(const struct plane *plane, const struct cell_wait *wait,
                                struct arena *arena);
/* The cause, the remedy, the command and its loss, for a command to print. */
const char *waits_sentences(const struct wait_report *report, struct arena *arena);

#endif
