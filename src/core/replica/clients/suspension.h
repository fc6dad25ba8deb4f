/* SPDX-License-Identifier: MIT
 *
 * suspension.h: sessions that outlive their client's silence. The invariants are in suspension.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_SUSPENSION_H
#define PACTFS_REPLICA_CLIENTS_SUSPENSION_H

#include "core/lock/taken.h"
#include "core/wire/message.h"

#define SUSPENDED_SESSIONS 168u /* times timing.session it is kept: a week by default */
#define SUSPENDED_HOLDS    10u  /* times timing.failover it keeps unlinked files */

struct call;
struct clients;
struct session;

enum suspension_state {
    SUSPENSION_IMPOSSIBLE, /* nothing is recorded: the session would be ended */
    SUSPENSION_POSSIBLE,
    SUSPENSION_IN_FORCE,
};

/* Of a session. The numbers are those of message_resume. */
struct suspension {
    enum suspension_state state;
    uint64_t incarnation, generation, locks_lost;
    struct bytes taken; /* its own copy; empty unless IN_FORCE */
    struct stamp recorded;
};

enum revocation { REVOKE_LEASES, REVOKE_LOCKS_TOO };

/* An object of the session that the store has. */
void suspension_load(struct session *session, uint64_t slot, const struct object_version *version);
/* The session is about to get something that may have to be revoked. */
void suspension_prepare(struct clients *c, struct session *session);
bool suspension_is_possible(const struct session *session);
/* It must be possible. False: not now. */
bool suspension_begin(struct clients *c, struct session *session, enum revocation what);
/* Likewise, for its leases and this lock, which the caller then drops. False: not now, or all its
 * locks had to be revoked. */
bool suspension_take_lock(struct clients *c, struct session *session,
                          const struct taken_lock *lock);
void suspension_free(struct session *session);
bool suspension_in_force(const struct session *session);
bool suspension_took_locks(const struct session *session);

/* A renewal or a request. False: its sender does not know of the last suspension. */
bool suspension_hears(struct clients *c, struct session *session,
                      const struct message_resume *said);
/* For the renewal of such a sender. False: there is no answer yet. */
bool suspension_tell(const struct clients *c, const struct session *session,
                     struct message_resume *out);
/* Before the call's change is committed: OK, or why it must not be. */
enum err suspension_permits(struct call *call);

#endif
