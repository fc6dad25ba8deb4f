/* SPDX-License-Identifier: MIT
 *
 * passes.h: the directories that a bound session's user is known to pass (paths.c). They end the
 * climb to the root early, and they tell whose cache a change of a directory concerns.
 *
 * Definitions
 *   pass     of a session, for a directory: its user owns it or may search it
 *   closing  a change that takes that from a user, or moves the directory below such a one
 *
 * Invariants
 *   PP1  A session with a pass has one for each directory above. Outside a withdrawal (bound.h)
 *        they are all true of the newest state.
 *   PP2  A closing begins a withdrawal for each session that has the pass. It waits until their
 *        clients have returned their leases, but no longer than the hold. If it was written back,
 *        its program has gone on, so it waits only for as long as unsent changes take to drain.
 *   PP3  No pass is given for a directory that a waiting closing or a prepared transaction changes.
 *   PP4  Their number is bounded. A session with too many begins a withdrawal, which clears them.
 */
#ifndef PACTFS_REPLICA_CLIENTS_PASSES_H
#define PACTFS_REPLICA_CLIENTS_PASSES_H

#include "core/base/hash_table.h"

struct call;
struct clients;
struct fs_cred;
struct inode;
struct session;
struct workspace;

/* Of a replica. */
struct passes {
    uint32_t count;            /* of all sessions */
    uint32_t holders;          /* sessions that have some */
    struct hash_table awaited; /* the directories of closings that have waited, and not ended */
};

/* Is each change of the volume checked by passes_delay before it is made? */
bool passes_apply(const struct clients *c);
bool passes_may_search(const struct fs_cred *user, const struct inode *dir);

/* True: the call's session has the pass, or has got it. False says nothing about the user. */
bool passes_take(const struct call *call, uint64_t dir);
void passes_clear(struct clients *c, struct session *session);

/* PP2: before the commit of these writes. True: the call has to be parked. */
bool passes_delay(struct call *call, struct workspace *ws);
bool passes_block(const struct call *call); /* would it be delayed again? */
void passes_leave(const struct call *call); /* it ends */

#endif
