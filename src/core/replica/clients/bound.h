/* SPDX-License-Identifier: MIT
 *
 * bound.h: the session of a client that is bound to a user (core/wire/binding.h). Such a client is
 * not trusted. It caches and writes back like any other (bound_leases.h), but a lease only permits
 * caching: the replica checks each request, and waits for the client only so long, and only so
 * often (penalties.h).
 *
 * Definitions
 *   withdrawal  a session's leases are all recalled, because its user may lose a right. It ends
 *               when the session has none
 *   hold        BOUND_HOLD times the contract's `failover`
 *
 * Invariants
 *   BO1  During a withdrawal a session gets no promise, and no lease but for what it writes back.
 *   BO2  A change of the user's groups begins a withdrawal. The client hears of the new groups
 *        when that has ended, so all its leases were granted under the groups that it knows.
 *   BO3  A call is executed with the groups that its user has then, however long it has waited.
 *        Only what is written back still has the former ones, and only until the session is seen
 *        without a promise and an exclusive lease.
 *   BO4  Whatever its client does, a session keeps an exclusive lease no longer than the hold after
 *        the recall, the beginning of a withdrawal, or a failover. Then J3 of write_back.c applies.
 *        A change waits for its shared lease no longer than `failover`, or than its promise.
 *   BO5  A session that is in a call's way after the hold begins a withdrawal.
 *   BO6  That a session is bound is recorded before it gets an exclusive lease.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BOUND_H
#define PACTFS_REPLICA_CLIENTS_BOUND_H

#include "core/base/hash_table.h"
#include "core/wire/message.h"

#define BOUND_HOLD 5u

struct call;
struct clients;
struct session;

struct bound_user {
    struct fs_cred cred; /* its own copy */
    uint64_t digest;     /* 0: there is none */
};

/* Of a session; zero unless it is bound. */
struct bound_session {
    bool is_bound;
    struct bound_user user;   /* none until the client is heard in this term */
    struct bound_user former; /* BO3 */
    bool is_withdrawing;
    uint64_t withdrawn_ns;    /* when that began */
    uint64_t withdrawals;     /* so far */
    struct hash_table passes; /* passes.h */
};

/* Of a call. */
struct bound_call {
    uint64_t digest;      /* of the user whose groups it has; 0: its client is not bound */
    bool has_passes;      /* passes.h: its check rests only on passes, */
    uint64_t withdrawals; /* which its session had after so many */
    bool is_by_owner;     /* paths.c, PA9 */
    bool has_other_time;  /* than its client gave it: WD5 and WD7 of bound_leases.h */
    /* penalties.c; the call may be any client's */
    uint32_t awaited_uid;
    uint64_t awaits_since; /* that user's leases; 0: it does not */
};

static inline bool bound_call_is(const struct bound_call *bound)
{
    return bound->digest != 0;
}

uint64_t bound_hold_ns(const struct clients *c);
/* The session of a bound client's call at the primary, or NULL. */
struct session *bound_session_of(const struct call *call);

/* --- messages --- */

/* False: the message is of another user than the session, and has to be ignored. */
bool bound_is_its_own(const struct session *session, const struct message *m);
/* An OPEN, RENEW or REQUEST has come. */
void bound_heard(struct clients *c, struct session *session, const struct message *m);
/* Into an OPENED or RENEWED, which then points into the session. */
void bound_tell(const struct clients *c, const struct session *session, struct message *answer);
/* BO3: before a call is checked. */
void bound_renew_groups(struct call *call);

/* The user as the node knows it now; valid until the next call. */
typedef struct fs_cred bound_user_fn(void *ctx, uint32_t uid);
/* BO2, without waiting for the clients' next messages. True: no client can use former groups any
 * more. Otherwise it is to be repeated, which lasts for about the hold at most. */
bool clients_follow_users(struct clients *c, bound_user_fn *user_of, void *ctx);

/* --- withdrawals --- */

/* Begins one, unless one is under way. The recalls follow with bound_go_on, or the next tick. */
void bound_withdraw(struct clients *c, struct session *session);
/* Recalls more, or ends the withdrawal, if there is one. */
void bound_go_on(struct clients *c, struct session *session);
/* BO5: the call waits for one of the session's leases, and the session may be any. */
void bound_hinders(struct session *session, struct call *call);
/* May its client still answer from its cache, or have unsent changes? */
bool bound_holds(const struct clients *c, const struct session *session);
/* BO4: is it bound, and has the hold passed since then / for one of its exclusive leases? */
bool bound_has_held(const struct clients *c, const struct session *session, uint64_t since);
bool bound_is_overdue(const struct clients *c, const struct session *session);
void bound_tick(struct clients *c);

/* --- the session's objects: BO6 --- */

/* It is about to get its first exclusive lease. False: that cannot be recorded. */
bool bound_record(struct clients *c, struct session *session);
void bound_load(struct session *session, uint64_t slot);
void bound_free(struct clients *c, struct session *session);

#endif
