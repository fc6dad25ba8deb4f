/* SPDX-License-Identifier: MIT
 *
 * removed_names.h: the names that others have removed since a session was suspended.
 *
 * A lock file that another machine has created and removed leaves no trace in the inodes, so a
 * precondition misses it (the ABA problem). A late creation of that name would succeed, and its
 * program would go on with what it read before the other machine held the lock.
 *
 * Invariants
 *   RN1  A session is *tracked* from the record of its suspension until its client has no change
 *        left from before. That covers the replay, during which others keep working.
 *   RN2  Its scope has every directory that such a change can write: those that it had leased
 *        exclusively, and those that its replay creates.
 *   RN3  Before another session removes or replaces a name in the scope, that name is recorded in
 *        the volume. So every later primary knows it. A name that came and went within one
 *        transaction is not in its write set, so each name that it found absent counts.
 *   RN4  The record is a Bloom filter of fixed size. It never lacks a name. A false positive
 *        refuses a change, which its client then saves.
 *   RN5  Its objects are not deleted before the session's end (SN6 of suspension.c). A block of
 *        the filter counts as empty if it dates from an earlier tracking.
 */
#ifndef PACTFS_REPLICA_CLIENTS_REMOVED_NAMES_H
#define PACTFS_REPLICA_CLIENTS_REMOVED_NAMES_H

#include "core/base/range_set.h"
#include "core/store/write_set.h"

#define NAME_SCOPE_BYTES (8 + RANGE_SET_BYTES)

struct call;
struct clients;
struct message_behind;
struct session;

struct removed_names {
    uint64_t since; /* the generation that began the tracking; 0: the session is not tracked */
    struct range_set scope;
    uint64_t last_late;   /* no late change has a higher sequence number */
    struct session *next; /* of the tracked ones */
};

/* For each object of a session that the store knows. */
void removed_names_load(struct clients *c, struct session *session, uint64_t slot,
                        struct bytes value);
void removed_names_forget(struct clients *c, struct session *session); /* only in memory */

/* A write for the record that suspends the session, which still has its leases. When that is
 * committed, the write must be passed to removed_names_load. */
struct write removed_names_begin(struct session *session, uint64_t generation,
                                 uint8_t value[NAME_SCOPE_BYTES]);
/* A renewal by a client that knows of the last suspension. */
void removed_names_renewed(struct clients *c, struct session *session,
                           const struct message_behind *behind);

/* Before any call's change is committed. False: the log has no room now, so the call must wait. */
bool removed_names_record(struct call *call);
/* May another session have removed a name that this late change writes? */
bool removed_names_conflict(struct call *call);

#endif
