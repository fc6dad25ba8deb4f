/* SPDX-License-Identifier: MIT
 *
 * footprint.h: the inodes on which a session may hold exclusive leases or locks. Leases and locks
 * themselves are only in the primary's memory, but the footprint is recorded in the volume. So a
 * new primary knows which calls must wait for a client that has not returned, and serves all
 * others.
 *
 * Invariants
 *   FP1  A client learns of an exclusive lease or a lock only when a footprint with that inode is
 *        committed. An inode that the client creates is recorded right behind its creation; until
 *        then its directory hides it.
 *   FP2  A footprint shrinks only to what the primary knows the session to hold.
 *   FP3  It is kept only for a session with a grace period, and while every replica would keep it
 *        up to date. Otherwise the session may hold anything.
 *   FP4  Its objects are not deleted before the session's end (SN6 of suspension.c).
 */
#ifndef PACTFS_REPLICA_CLIENTS_FOOTPRINT_H
#define PACTFS_REPLICA_CLIENTS_FOOTPRINT_H

#include "core/base/range_set.h"
#include "core/replica/manager.h"

struct call;
struct clients;
struct grant;
struct session;

enum footprint_part { FOOTPRINT_LEASES, FOOTPRINT_LOCKS, FOOTPRINT_PARTS };

struct footprint {
    bool is_kept; /* FP3 */
    struct range_set inodes[FOOTPRINT_PARTS];
    bool unrecorded[FOOTPRINT_PARTS];
    struct stamp recorded;
    uint64_t shrunk_ns;
    char machine[RM_MACHINE_NAME]; /* of the client, for administrators; or empty */
};

/* For each object of a session that the store knows, in the order of the slots. */
void footprint_load(struct session *session, uint64_t slot, struct bytes value);
void footprint_free(struct session *session);
bool footprint_has(const struct session *session, enum footprint_part part, uint64_t ino);
bool footprint_is_empty(const struct session *session, enum footprint_part part);
/* The inodes on which it may hold exclusive leases now, as exactly as this primary knows them. The
 * caller frees the set. */
struct range_set footprint_leases(struct session *session);

/* Makes the lease exclusive, during the call. footprint_record must follow. */
void footprint_add_lease(const struct call *call, struct grant *grant);
/* FP1: advances `need` to the record. After an error the client must not be told. */
enum err footprint_record(struct clients *c, struct session *session, struct stamp *need);
/* Likewise, before a lock on the file is granted. */
enum err footprint_add_lock(struct clients *c, struct session *session, uint64_t ino,
                            struct stamp *need);
void footprints_tick(struct clients *c);

#endif
