/* SPDX-License-Identifier: MIT
 *
 * bound_leases.h: what a bound client (bound.h) may cache, and what it may write back. For the call
 * of any other client, everything here is permitted.
 *
 * Invariants
 *   WD1  It gets leases only if it knows its user's groups, and so checks its cache as the replica
 *        would (core/client/session/own_user.h).
 *   WD2  It is sent only what its user could ask for: reachable inodes (paths.c), all names only of
 *        directories that the user may list, and only readable extended attributes.
 *   WD3  Outside a withdrawal its session has a pass (passes.h) for the directory in which each
 *        leased inode was found. So a closing finds every cache that it concerns.
 *   WD4  Exclusive leases are for inodes that its user owns. A change that is written back writes
 *        no others, and is checked like any change.
 *   WD5  The time of such a change is at most `failover` ahead. Otherwise the replica's own time
 *        replaces it. It may be old, because an owner may choose the mtime anyway.
 *   WD6  The number of a new inode is lent to the session, and the store knows no inode of it.
 *   WD7  A change outside transactions raises the ctime of each inode that it changes, to at least
 *        `failover` before its commit. No birth time or time of a version is older either.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BOUND_LEASES_H
#define PACTFS_REPLICA_CLIENTS_BOUND_LEASES_H

#include "core/wire/message.h"

struct call;
struct clients;
struct session;

/* WD1: may the reply to a bound client's request bring leases? */
bool bound_may_cache(const struct clients *c, const struct session *session,
                     const struct message *request);
/* WD5: the call has adopted its operation. */
void bound_arrived(struct call *call);
/* WD4, WD6: before the commit of a call and its batch. OK, or PERM. */
enum err bound_permits(struct call *call);
/* WD7: then, it corrects the inodes that they write. */
void bound_raise_times(struct call *call);
/* May it be executed in the batch that `head` leads? */
bool bound_may_follow(const struct call *head, struct call *call);

/* Can the client have answered this change? A bound one may only claim to have. */
bool bound_has_answered(const struct call *call, const struct session *session);
/* WD2, WD3: may the answer to an executed call bring objects; lease this inode; have this object;
 * have all names of this directory? */
bool bound_leases_supply(struct call *call);
bool bound_leases_cover(struct call *call, uint64_t ino);
bool bound_leases_show(struct call *call, const struct ws_found *object);
bool bound_leases_list(struct call *call, uint64_t dir);
/* WD4 */
bool bound_leases_exclude(struct call *call, uint64_t ino);

#endif
