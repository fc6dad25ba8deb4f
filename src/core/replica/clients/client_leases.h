/* SPDX-License-Identifier: MIT
 *
 * client_leases.h: what agents may answer by themselves, and how it is taken back. The law is in
 * client_leases.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_CLIENT_LEASES_H
#define PACTFS_REPLICA_CLIENTS_CLIENT_LEASES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/env/memory.h"
#include "core/replica/clients/grants.h"
#include "core/replica/clients/lease_horizon.h"
#include "core/replica/clients/prefetch.h"
#include "core/replica/clients/time_slices.h"
#include "core/txn/workspace.h"

#define CALL_WANTS   8u   /* inodes that one waiting change keeps free of new leases */
#define LEASES_AHEAD 64u  /* inodes that are leased at once before they are changed */
#define RESTING      256u /* inodes that are remembered as fought over: */
#define FOUGHT_OVER  100u /* asked back within this part of `failover` */

struct clients;
struct call;
struct message;
struct message_lease;
struct request;
struct session;

struct client_leases {
    struct grants grants;
    struct memory_part memory;
    uint32_t most, most_all;      /* of one session, and of all: client_leases_resize */
    uint32_t share;               /* of each holder, when the table was last full: HF1 */
    uint64_t recalls;             /* the number of the last recall */
    struct lease_horizon horizon; /* H3 */
    uint64_t held_until;          /* changes also wait so long: HL2, and planned_move.h, PM4 */
    struct session *due;          /* to be sent a recall */
    bool crowded;                 /* the table was full */
    uint64_t recalled, made;      /* since start: inodes asked back; leases given */
    uint64_t extended;            /* since start: promises that were renewed while they lasted */
    struct {
        uint64_t ino, until;
    } resting[RESTING];
    struct shared_directory shared[SHARED_DIRECTORIES]; /* by inode number */
};

/* H3: no change is committed before this time. */
static inline uint64_t client_leases_owed_until(const struct client_leases *leases)
{
    return leases->horizon.inherited > leases->held_until ? leases->horizon.inherited
                                                          : leases->held_until;
}

/* Before the commit of a call's write set: true when others may yet answer from what it changes.
 * Of a change: they have been asked to stop; the commit is to be refused, and the call parked. */
bool client_leases_delay(struct call *call);
bool client_leases_delay_read(struct call *call);  /* the same, before a read is answered */
bool client_leases_block(const struct call *call); /* would it be delayed again? */
void client_leases_unwant(struct call *call);      /* it does not wait for any */
/* Others are asked for their leases on this inode, which the session (NULL: none) is about to
 * change: nobody waits for them yet. client_leases_asked: that was all of them. */
void client_leases_ask_ahead(struct clients *c, const struct session *session, uint64_t ino);
void client_leases_asked(struct clients *c);
/* A new, shared lease. client_leases_asked follows. */
struct grant *client_leases_grant(const struct call *call, struct session *session,
                                  struct granted *inode);
/* Recalls a lease without a message: the reply at hand has to carry the number that it returns. */
uint64_t client_leases_ask_in_reply(struct clients *c, struct grant *grant);
/* lease_supply.c: is the inode so contended that nobody gets a lease on it for now? */
bool client_leases_rest(const struct clients *c, uint64_t ino);

/* Asks all sessions for their exclusive leases: true while some stand. */
bool client_leases_gather(struct call *call);
bool client_leases_gather_all(struct clients *c); /* the same, for no call */
enum flush {
    FLUSH_DONE,
    FLUSH_UNDER_WAY,
    FLUSH_SILENT, /* only its grace period protects it */
    FLUSH_OVER,   /* J3 of write_back.c applies */
};
/* Keeps a recall under way for a session that has leases; client_leases_asked follows. */
enum flush client_leases_flush(struct clients *c, struct session *session);
/* Everybody is asked for its lease on the inode; client_leases_asked follows. True while one may
 * still answer from it. */
bool client_leases_recall(struct clients *c, uint64_t ino);
/* Would a call still wait for this recalled lease? */
bool client_leases_awaits(const struct clients *c, const struct grant *grant);
/* Recalls as many of the session's leases as one message names; exclusive ones come first. */
void client_leases_recall_more(struct clients *c, struct session *session);
/* lease_supply.c: has the read used only what its caller could ask for? */
bool lease_is_plain_read(const struct request *request);
/* lease_supply.c: when the answer is fixed (H6): what its sender may keep. */
void client_leases_supply(struct call *call, struct session *session);
/* lease_ahead.c: after the call's change: inodes that its session is likely to change next, of
 * which nobody else has a lease, as they are now. Returns how many; their memory is the call's. */
uint32_t lease_ahead(struct call *call, struct session *session, struct ws_found out[LEASES_AHEAD]);
/* Into an answer: for how long. */
void client_leases_promise(struct clients *c, struct session *session, struct message_lease *lease);
/* The same, unless the scopes of the question forbid it: confined_leases.h. */
void client_leases_answer(struct clients *c, struct session *session, struct bytes scopes,
                          struct message_lease *lease);
void client_leases_returned(struct clients *c, uint32_t from, const struct message *message);
/* Reports the table's size to the memory budget, and takes its limits from there. */
void client_leases_resize(struct clients *c);
void client_leases_tick(struct clients *c);

/* The session ends: its leases with it, and what it was to be asked for. */
void client_leases_forget(struct clients *c, struct session *session);
/* A reign begins, and its sessions are loaded. */
void client_leases_reign(struct clients *c);
/* May the session's client still rely on a promise, though it has been silent for long? */
bool client_leases_protect(const struct clients *c, const struct session *session);
/* The session is about to end: changes wait for what it was promised. */
void client_leases_outlive(struct clients *c, const struct session *session);

#endif
