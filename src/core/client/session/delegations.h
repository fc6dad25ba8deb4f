/* SPDX-License-Identifier: MIT
 *
 * delegations.h: files whose locks this client grants by itself. The invariants are in
 * delegations.c; only locks.c calls this.
 */
#ifndef PACTFS_CLIENT_DELEGATIONS_H
#define PACTFS_CLIENT_DELEGATIONS_H

#include "core/client/executor.h"
#include "core/lock/delegation.h"
#include "core/wire/message.h"

#define DELEGATIONS 64u /* files that are delegated, or candidates */

struct remote;

enum delegation_state {
    DELEGATION_NONE, /* acquisitions are counted */
    DELEGATION_REQUESTED,
    DELEGATION_HELD,
    DELEGATION_RETURNED, /* the message may have been lost */
};

struct delegation {
    uint64_t ino, number;
    uint64_t used_ns;  /* or requested, or returned */
    uint64_t repeated; /* remote_status.repeated, when it was requested */
    uint64_t after;    /* DC7: its return waits for this change; or 0 */
    uint32_t acquisitions;
    enum delegation_state state;
};

struct delegations {
    struct delegation files[DELEGATIONS];
    uint64_t number; /* of the last lock request that was sent */
};

/* True: this FS_LOCK has been answered. No other request for the file's locks may be under way. */
bool delegation_answer(struct remote *remote, struct request *request);
/* The request is about to be sent: numbers it, and may add FS_LOCK_DELEGATE. `alone`: no other for
 * this file is under way. `under_way`: how many are, for all files. */
void delegation_request(struct remote *remote, struct fs_op *op, bool alone, uint32_t under_way);
/* Its reply is here, and is not in the lock table yet. False: it is void; send it again. */
bool delegation_take_reply(struct remote *remote, const struct request *request);
void delegation_recalled(struct remote *remote, uint32_t from, const struct message *recall);
/* The lock's owner has been queued: returns the files on which it holds locks. */
void delegations_reveal(struct remote *remote, const struct lock *lock);
/* The primary that gave them is gone, or the session. */
void delegations_forget(struct remote *remote);
/* A change that was answered has ended. */
void delegations_followed(struct remote *remote);
bool delegations_in_use(const struct remote *remote);
void delegations_tick(struct remote *remote, uint64_t now);
/* The primary has ended the file's delegation, if there was one. */
void delegation_revoked(struct remote *remote, uint64_t ino);

#endif
