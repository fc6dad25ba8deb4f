/* SPDX-License-Identifier: MIT
 *
 * unstable.h: with `durable = on-fsync`, a client keeps its unsynced changes of locked files, and
 * sends them again if all replicas have restarted. The invariants are in unstable.c.
 */
#ifndef PACTFS_CLIENT_SESSION_UNSTABLE_H
#define PACTFS_CLIENT_SESSION_UNSTABLE_H

#include <bsd/sys/queue.h>

#include "core/replica/request.h"
#include "core/wire/message.h"

struct remote;
struct slot;
struct unstable_change;
struct unstable_file;

struct unstable {
    LIST_HEAD(, unstable_file) files;
    size_t bytes;
    uint64_t last_unkept; /* the last change without a copy, as remote.changes counts */
    bool resending;       /* from a lapse until every file is restored or given up */
    /* The one request that resending has under way. */
    struct request request;
    struct unstable_file *asked_file;     /* NULL: there is none */
    struct unstable_change *asked_change; /* NULL: it asks for the file's version */
    uint64_t precondition;
    bool overtaken; /* by another lapse */
};

/* --- keeping --- */

/* A request begins. True: it must be answered from the disks. */
bool unstable_asked(struct remote *remote, const struct request *request);
/* The slot's request has succeeded, and syncs_note has counted it. */
void unstable_answered(struct remote *remote, const struct slot *slot);
/* A program here gives back or weakens a lock on the file / has lost one to another client. */
void unstable_unlocked(struct remote *remote, uint64_t ino);
void unstable_fenced(struct remote *remote, uint64_t ino);
/* Does the request wait for the volume without a time limit? */
bool unstable_outwaits(const struct remote *remote, const struct request *request);

/* --- resending --- */

/* Unsynced changes may be lost. Reports those that cannot be sent again. */
void unstable_lapse(struct remote *remote);
/* The volume has lost more than that, and no request is under way. The journal gets the copies. */
void unstable_fork(struct remote *remote);
/* After a message, or some time. */
void unstable_go_on(struct remote *remote);
bool unstable_is_own(const struct remote *remote, const struct request *request);
/* Must the slot's request wait before it is sent? */
bool unstable_delays(const struct remote *remote, const struct slot *slot);
void unstable_describe(const struct remote *remote, const struct slot *slot,
                       struct message *request);
/* Does the reply only say that a probed change was not made? The slot is then as if never sent. */
bool unstable_takes_refusal(struct remote *remote, struct slot *slot, const struct message *reply);

void unstable_free(struct remote *remote);

#endif
