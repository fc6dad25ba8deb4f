/* SPDX-License-Identifier: MIT
 *
 * locks.h: the locks of all clients, kept by the primary. The law is in locks.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_LOCKS_H
#define PACTFS_REPLICA_CLIENTS_LOCKS_H

#include "core/lock/table.h"
#include "core/replica/clients/delegations.h"
#include "core/replica/clients/serve.h"

#define LOCKS_GRANTS 256u /* a power of two */

/* When an exclusive lock was given last, on any of the files that share this place. */
struct last_grant {
    uint64_t session, ns; /* session 0: never */
    uint64_t other_ns;    /* to another session than that; 0: never */
};

struct locks {
    struct lock_table *table;      /* NULL: not the primary */
    bool claiming;                 /* not all have said what they hold */
    uint64_t serves_since, looked; /* the lease was held at each look since; the last look */
    struct stamp taken;            /* TV3 of lock_takeover.h */
    struct stamp recorded;         /* K6 */
    struct last_grant grants[LOCKS_GRANTS];
    struct delegated delegated;
};

/* It may hold locks of which this primary does not know. */
static inline bool locks_unclaimed(const struct session *session)
{
    return session->marked && !session->claimed;
}

/* Has the session a lock or a delegation here? */
bool locks_held_by(const struct clients *c, uint64_t session);
/* A reign begins: the sessions have been loaded, locks_loaded was called for each of their objects.
 */
void locks_begin(struct clients *c);
void locks_end(struct clients *c);
void locks_loaded(struct session *session, uint64_t slot);
/* The file service has nothing against this FS_LOCK: sets the answer. Returns what it rests on;
 * `need` is that of what was read. */
struct stamp locks_execute(struct call *call, struct stamp need);
/* request.is_locked, of a call. False where all replicas execute it: only one has the locks. */
bool locks_of_others(void *ctx, uint64_t ino);
void locks_ask_claim(struct clients *c, const struct session *session);
/* Of a CLAIMED with locks that another replica gave: no other session has one of them here, nor has
 * had an exclusive lock on their files while they may have been held. In doubt false. */
bool locks_undisputed(const struct clients *c, const struct message *message);
void locks_claimed(struct clients *c, uint32_t from, const struct message *message);
/* `record` says that the session has ended; STAMP_ZERO: nothing has to. */
void locks_session_ended(struct clients *c, uint64_t id, struct stamp record);
void locks_tick(struct clients *c);
/* Since then there was time enough to be heard of: others may have the locks of who was not. */
bool locks_silent_since(const struct clients *c, uint64_t since);
/* Its agent was not heard of for timing.silence, though this primary was there to hear. */
bool session_is_silent(const struct clients *c, const struct session *session);

#endif
