/* SPDX-License-Identifier: MIT
 *
 * transaction.h: transactions of many operations, at the primary. The law is in transaction.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_TRANSACTION_H
#define PACTFS_REPLICA_CLIENTS_TRANSACTION_H

#include "core/contract/contract.h"
#include "core/replica/clients/deadlock.h"
#include "core/replica/clients/schedule.h"
#include "core/store/store.h"
#include "core/txn/workspace.h"
#include "core/wire/message.h"

#define TRANSACTION_MEMORY (UINT64_C(512) << 20) /* bytes that all of them take, at most */
#define TRANSACTION_RECORD (3u << 20) /* bytes; one that changes more is prepared first */

struct clients;
struct session;
struct call;

enum transaction_step { STEP_APPLY, STEP_DONE }; /* DONE: but for the bytes that it reads */

struct transaction {
    struct transaction *next;
    struct clients *clients;
    uint64_t session, id;
    uint64_t view; /* the number of the one in which it began */
    uint64_t began_ns;
    struct repeat { /* core/txn/repeatable.h */
        enum { REPEAT_NEVER, REPEAT_POSSIBLE, REPEAT_PINNED } state;
        struct fs_attr opened; /* the file; ino 0: not known yet */
    } repeat;
    struct stamp at;
    struct store_pin pin;
    enum contract_isolate isolate;
    struct two_phase_owner owner;   /* 2pl: of its locks */
    struct timestamp_owner place;   /* timestamp: in the order */
    struct deadlock_place place_of; /* where else it is */
    uint64_t waits_since;
    bool barred;    /* it waits for one that is prepared */
    uint64_t *made; /* the inodes that it has made, in order */
    uint32_t made_count, made_room;
    struct workspace ws;
    struct store_read read;
    struct call *first; /* of its operations, linked by wait_next: the one that is under way */
    enum transaction_step step;
    uint32_t refs;       /* its calls; one more while it is in the list */
    uint64_t bytes;      /* of clients->transaction_bytes */
    enum err broken;     /* not OK: it can only be rolled back */
    struct fs_work work; /* ws NULL: it has not asked to commit */
    uint64_t *locks;     /* of `work`, or NULL */
    bool recalled;       /* nobody has a lease on what it is about to change */
    /* spill.c */
    bool spilled;
    uint32_t listed, kept_objects; /* inodes in the volume's list; what stayed in memory */
    uint64_t kept_bytes;
    /* hosted.c */
    struct slot *slots;   /* its last answers, SLOTS_MAX; NULL: its session has them */
    uint64_t life;        /* random: which of those with its number it is; 0: the only one */
    uint64_t heard_ns;    /* its client, last */
    uint64_t numbers;     /* the reign in which its inodes got their numbers; 0: it has none */
    struct bytes carried; /* what it has done, as it is told to whoever leads; or none */
    struct commit_asked { /* by its client, last */
        uint32_t slot, from, flags;
        uint64_t serial, number, noted;
    } asked;
    bool live;    /* it reads what is there now, not a snapshot */
    bool waits;   /* its first operation does, for others */
    bool woken;   /* and is to be tried again */
    bool closing; /* it is being committed */
    bool ended;   /* it is not in the list any more */
};

struct transactions {
    struct transaction *first;
    uint32_t count;
    uint64_t bytes;
    uint64_t alone, alone_until; /* the id of the one for which others wait; 0: none */
    uint64_t alone_long_until;   /* T5: it asked for more time, and may keep them waiting */
    bool alone_live;             /* it is live: only transactions do */
    uint64_t tickets;            /* given to those that want to begin */
    uint32_t queued;             /* of these, have not begun */
    uint64_t gathers_until;      /* one waited to begin at most timing.heartbeat before */
    bool abandoned;              /* the process dies: the store is left alone */
};

/* Carries out an operation that names a transaction; then it is answered. False: it is one for the
 * replica manager, a commit. */
bool transaction_takes(struct call *call);
/* Are there any, or is one about to begin? */
bool transactions_gather(const struct clients *c);
/* The call is about to be freed. */
void transaction_leave(struct call *call);
/* Those of a session (0: all) are forgotten. */
void transactions_end(struct clients *c, uint64_t session);
/* Must a change of somebody else than `txn` (0: of no transaction) wait? */
bool transactions_hold(const struct clients *c, uint64_t txn);
/* T5: the one that is alone now, or NULL. */
const struct transaction *transactions_awaited(const struct clients *c);
/* T5: others wait for it, even beyond timing.failover. */
bool transaction_has_precedence(const struct transaction *t);
/* Has it made this inode? */
bool transaction_made(const struct transaction *t, uint64_t ino);
/* Is it at work here, and its client alive? If not, it ends (Q6 of prepared.c). */
bool transaction_lives(struct clients *c, uint64_t id);
/* For hosted.c: that of a session; a new one, over what is there now; its end. Its memory lasts for
 * as long as somebody has counted himself among `refs`. */
struct transaction *transaction_of(const struct clients *c, uint64_t session, uint64_t id);
struct transaction *transaction_make(struct clients *c, uint64_t session, const struct fs_op *op);
void transaction_end(struct transaction *t);
void transaction_unref(struct transaction *t);
/* NULL: there is none of that number, whosever it would be. */
struct transaction *transaction_find(const struct clients *c, uint64_t id);
/* It can only be rolled back, as others have been let through. */
void transaction_abort(struct transaction *t);
/* Likewise, because of a conflict with other transactions. rm_options.aborted gets the reason. */
void transaction_abort_for(struct transaction *t, const char *reason);
/* Those that have waited for others, and may not have to any more. */
void transactions_go_on(struct clients *c);

/* --- spill.c --- */

#define SPILL_BYTES (8u << 20) /* of memory that make it worth while */

/* Does it hold much that need not be in memory? */
bool spill_is_due(const struct transaction *t);
/* May something be recorded now? */
bool spill_may(const struct clients *c);
/* Puts its own objects into the volume, and forgets them here. No operation of it is under way, and
 * no answer to one: what they point to goes. When that cannot be, it is broken. */
void spill(struct transaction *t);

#endif
