/* SPDX-License-Identifier: MIT
 *
 * delegations.h: files whose locks a client grants by itself. The invariants are in delegations.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_DELEGATIONS_H
#define PACTFS_REPLICA_CLIENTS_DELEGATIONS_H

#include "core/base/hash_table.h"
#include "core/replica/clients/serve.h"

#define LOCK_USES 256u /* a power of two */

/* Who asked about a file's locks last. Files that share a place overwrite one another. */
struct lock_use {
    uint64_t ino, session, ns;
    uint64_t contended_until;
};

struct delegated {
    struct hash_table files; /* by inode */
    struct lock_use uses[LOCK_USES];
};

/* True: the call is a lock request for a delegated file, which has been recalled. Park it. */
bool delegated_delays(struct call *call);
bool delegated_blocks(const struct call *call); /* would it be delayed again? */
/* The lock request has been executed: delegates its file, if the session asks for that and may. */
void delegated_executed(struct call *call, struct session *session);
/* A CLAIMED that returns a delegation. True: it has ended, and waits may have been granted. */
bool delegated_returned(struct clients *c, const struct message *message);
bool delegated_to(const struct clients *c, uint64_t session); /* is any file? */
/* Adds the files that are delegated to the session. */
void delegated_cover(const struct clients *c, uint64_t session, struct range_set *files);
/* The session has lost its locks on the file, which need not be delegated. */
void delegated_revoke(struct clients *c, uint64_t session, uint64_t ino);
/* The end of the session is committed. */
void delegated_drop(struct clients *c, uint64_t session);
void delegated_list(const struct clients *c, const struct rm_usage *usage);
void delegated_tick(struct clients *c);

#endif
