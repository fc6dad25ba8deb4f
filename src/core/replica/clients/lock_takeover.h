/* SPDX-License-Identifier: MIT
 *
 * lock_takeover.h: others take the locks of a silent client, where servers are stateful.
 *
 * Invariants
 *   TV1  A session loses a lock only when it is silent, its grace period is over, and the lock is
 *        in the way of another session's request or test.
 *   TV2  With a journal it loses only that owner's locks on that file. If the primary does not know
 *        the owners, because of a delegation or a failover, it loses all locks on that file.
 *   TV3  No lock request is answered before the record of such a loss is committed.
 *   TV4  A silent session waits for no lock, which it would keep from others without knowing.
 */
#ifndef PACTFS_REPLICA_CLIENTS_LOCK_TAKEOVER_H
#define PACTFS_REPLICA_CLIENTS_LOCK_TAKEOVER_H

#include "core/lock/taken.h"

struct clients;
struct session;

/* Takes the lock from its holder, if TV1 allows that. The holder's session may have ended then. */
void lock_takeover(struct clients *c, struct session *holder, const struct taken_lock *lock);
/* After a failover. True: no session that has yet to claim its locks can have one on the file. */
bool lock_takeover_unclaimed(struct clients *c, uint64_t ino);
/* For requests that are queued. */
void lock_takeover_tick(struct clients *c);

#endif
