/* SPDX-License-Identifier: MIT
 *
 * serve.h: sessions, calls and what is reclaimed: the primary towards its clients. The laws are
 * in serve.c, session.c and orphans.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_SERVE_H
#define PACTFS_REPLICA_CLIENTS_SERVE_H

#include <bsd/sys/tree.h>

#include "core/replica/clients/call.h"
#include "core/replica/clients/client_clock.h"
#include "core/replica/clients/client_leases.h"
#include "core/replica/clients/footprint.h"
#include "core/replica/clients/grace_period.h"
#include "core/replica/clients/holdings.h"
#include "core/replica/clients/removed_names.h"
#include "core/replica/clients/schedule.h"
#include "core/replica/clients/suspension.h"
#include "core/replica/clients/write_back.h"
#include "core/replica/execute.h"
#include "core/replica/manager.h"
#include "core/wire/message.h"

#define SLOTS_MAX    256u /* of a session */
#define SESSIONS_MAX 65536u
#define CALLS_MAX    8192u /* requests under way; more are left unanswered and come again */
#define SESSION_MARK UINT64_C(0xffffffff) /* the slot that says that a session exists */
#define LOAN_MARK    UINT64_C(0xfffffffb) /* the slot that says where its inode numbers begin */
#define LOCKS_MARK   UINT64_C(0xfffffffe) /* the slot that says that it may hold locks */
#define ANSWERS_SESSION \
    0u /* no client's: its slots are those of answers.c, its mark the key of seals */

struct slot {
    uint64_t serial;   /* of the newest request begun in this reign */
    struct call *call; /* under way, or NULL */
    uint64_t failed;   /* the serial of a change that ended with an error */
    enum err failed_err;
    struct object_version quiet; /* the reply to `serial`, when that change changed nothing */
};

struct session {
    RB_ENTRY(session) link;
    uint64_t id;
    uint64_t heard;
    uint64_t pause_ns; /* between its renewals while it rests (resting.h); else 0 */
    uint32_t from;     /* where answers go */
    uint32_t version;  /* that `from` speaks */
    uint32_t slot_count;
    struct slot *slots;
    bool held; /* has answered the question of the round, see orphans.c */
    bool closing;
    /* client_leases.c */
    struct grant_list held_grants, recalled_grants;
    uint32_t exclusive_count;
    uint64_t released; /* as in message_behind */
    uint64_t promised_until, epoch;
    uint64_t remind_at;
    uint32_t reminded;
    bool passed_over;  /* a change did not wait for a lease of it, and it has not given it back */
    bool due, crowded; /* is to be sent a recall; has as many leases as it may */
    struct session *due_next;
    uint64_t terms;       /* confined_leases.h: a digest of the last that it asked under; 0: none */
    bool outdated;        /* it has leases from other terms */
    uint64_t removes_in;  /* the directory in which it has removed a name last: lease_ahead.c */
    bool marked, claimed; /* it may hold locks; it has said which: see locks.c */
    bool forfeited;       /* confinement.c, CF7 */
    uint64_t lock_number; /* delegations.c: of its latest lock request */
    uint64_t era;         /* stateless.c: of its locks */
    uint64_t moves;       /* stateless.c: as it has counted them */
    uint32_t asker;       /* relay.c: `from` passes on what is said to it */
    struct stamp mark;    /* of the record that says so */
    struct client_clock clock;
    struct bound_session bound;
    struct write_back write_back;
    struct absence absence;
    struct footprint footprint;
    struct suspension suspension;
    struct removed_names removed_names;
    struct prefetching prefetching;
    struct holdings holdings;
    struct session_programs programs;
};
RB_HEAD(sessions, session);

enum orphan_step { ORPHANS_REST, ORPHANS_SEEN, ORPHANS_ASKED, ORPHANS_RECLAIM };

struct orphans {
    enum orphan_step step;
    uint64_t since, round; /* of the step; the number of the last question */
    struct stamp seen;     /* the round is for the orphans up to this commit */
    struct stamp done;     /* those up to this one are being reclaimed, or were held */
    struct stamp awaited;  /* ORP2: a call waits until that is this one */
    uint64_t reclaims;     /* that have ended */
    uint64_t from;         /* the first of them that was not asked for; 0: there is none */
    uint64_t *inos;        /* of the last question, ascending */
    uint32_t count, next;
    uint32_t running; /* reclaims */
    bool progressed;  /* one has ended since the last tick */
    struct env_timer timer;
    struct range_set created; /* inodes that were made in this reign: holdings.c, HG4 */
};

struct counting {
    struct env_timer timer;
    uint64_t busy_until; /* an operation of it is under way */
};

/* session.c */
RB_PROTOTYPE(sessions, session, link, session_order)
struct session *session_find(struct clients *c, uint64_t id);
struct session *session_add(struct clients *c, uint64_t id); /* in memory */
/* It has said something: answers go the same way. */
void session_heard(struct clients *c, struct session *session, uint32_t from,
                   const struct message *message);
/* OPENED or RENEWED, to be filled. */
struct message session_answer(struct clients *c, const struct message *question, uint64_t id);
void session_end(struct clients *c, uint64_t id);              /* nothing, when there is none */
void session_drop(struct clients *c, struct session *session); /* from memory */
void session_load_all(struct clients *c);                      /* those that the store knows */
void session_forget_all(struct clients *c);
struct slot *session_slot(struct session *session, uint32_t slot); /* NULL: too many */
/* The reply to the call is kept in memory. */
void slot_keep(struct slot *slot, const struct call *call, struct stamp rests_on);
struct object_key session_key(uint64_t id, uint64_t slot);
/* An object of the session, in a record of its own; `frees` as with replica_commit. AGAIN: the
 * store has stopped, and the scheme has been told. */
enum err session_put(struct clients *c, uint64_t id, uint64_t slot, struct bytes value, bool frees);
/* I6: if this term has no record yet, writes the mark of that session again. */
enum err session_mark_term(struct clients *c, uint64_t id);
enum err session_commit(struct clients *c, const struct write_set *writes, bool frees);

/* serve.c */
void serve_request(struct clients *c, uint32_t from, const struct message *message);
/* What happens in a transaction changes nothing, until it commits. */
bool serve_only_reads(const struct fs_op *op);
enum before { BEFORE_NEVER, BEFORE_DONE, BEFORE_UNDER_WAY };
/* Was this request carried out before, or is it under way? Then it is answered as it was, or will
 * be. `kept` is where the reply to the slot's last change is. */
enum before serve_asked_before(struct clients *c, struct slot *slot, struct object_key kept,
                               uint32_t from, const struct message *message);
/* Does the answer say what the change came to? An agent that has answered it wants to know only
 * whether it was made; but where it gives answers of a replica nearby again, also of which inodes
 * these are too old by that (AQ4 of core/client/cache/acquired.c). */
bool serve_tells(const struct call *call);
void serve_count_activity(struct call *call); /* for `pactfs top` and the metrics */
/* Answers a request, or a renewal, with an error alone. */
void serve_refuse(struct clients *c, uint32_t to, const struct message *about, enum err err);
/* The name of the call's client, for the log. It may be in `name`. */
const char *call_machine(const struct call *call, char name[RM_MACHINE_NAME]);
/* One that was never asked before, by whoever has this slot (NULL: it is not remembered). */
void serve_new(struct call *call, struct slot *slot, const struct message *message);
/* Tells the client to ask another replica, and frees the call. */
void call_redirect(struct call *call);
/* The log is replaced, so a record that a near call has read may never be committed. */
void calls_turn_away_near(struct clients *c);
/* Copies the operation into the call: the message's memory goes when it has been delivered. */
void call_adopt(struct call *call, const struct message *m);
void call_execute(struct call *call);
void call_executed(struct call *call);                 /* its request has err, result and seen */
void call_answer_now(struct call *call, enum err err); /* without being executed */
void call_wait(struct call *call, struct stamp need);  /* then it is answered */
/* orphans.c */
void orphans_tick(struct clients *c);
/* During a round: a session is asked what it has open. */
void orphans_ask(struct clients *c, uint32_t to, uint64_t session, uint32_t asker);
void orphans_held(struct clients *c, uint32_t from, const struct message *message);
/* In place of its answer: the round spares what the session may have open. */
void orphans_spare(struct clients *c, const struct session *session);
/* ORP2, after its execution. True: the call has to be parked. */
bool orphans_delay(struct call *call);
bool orphans_block(const struct call *call); /* does it still have to wait? */
void orphans_reset(struct clients *c);

/* counting.c */
void counting_tick(struct clients *c);
void counting_end(struct clients *c);

#endif
