/* SPDX-License-Identifier: MIT
 *
 * confined_leases.h: shared leases for restricted clients (confinement.h). They get no exclusive
 * ones, so their changes always go to the replica. A client that may read the whole volume without
 * root squash needs none of this, and reads like any other.
 *
 * Definitions
 *   public  an inode that every user may read, and search if it is a directory
 *   terms   a session's scopes, with the count of the changes that may have altered what they cover
 *
 * Invariants
 *   CS1  A read gets objects only of the inode that it was admitted to, and of those that it has
 *        found in that directory. Directories above a scope are never leased.
 *   CS2  Under root squash only public inodes are leased. So the client's cache and its kernel
 *        answer nothing that the replica would refuse to any user.
 *   CS3  All leases of a session were granted under the same terms. When these change, it gets no
 *        lease and no promise until its last promise has ended, and then a new epoch.
 */
#ifndef PACTFS_REPLICA_CLIENTS_CONFINED_LEASES_H
#define PACTFS_REPLICA_CLIENTS_CONFINED_LEASES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/bytes.h"

struct call;
struct clients;
struct session;

/* Of a confined call: how the scopes cover op.ino. */
enum coverage { COVERED_NOT, COVERED_SQUASHED, COVERED_FULLY };

struct confined_leases {
    uint64_t moves;    /* changes that may have moved a directory */
    uint64_t closings; /* and those that may have left one to root alone */
    bool any_outdated; /* a session waits for its new epoch */
};

/* CS3: may a session that asks with these scopes, which may be empty, be promised anything? */
bool confined_leases_allow(struct clients *c, struct session *session, struct bytes scopes);
/* May the answer to any executed call bring objects and leases? */
bool confined_leases_supply(struct call *call, struct session *session);
/* CS1, CS2: may such an answer lease this inode? */
bool confined_leases_cover(struct call *call, uint64_t ino);
/* After any change has succeeded. */
void confined_leases_note_change(struct call *call);

#endif
