/* SPDX-License-Identifier: MIT
 *
 * serve.h: sessions, calls and what is reclaimed: the primary towards its clients. The laws are
 * in serve.c, session.c and orphans.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_SERVE_H
#define PACTFS_REPLICA_CLIENTS_SERVE_H

#include <bsd/sys/tree.h>

#include "core/chunk/direct.h"
#include "core/replica/clients/client_leases.h"
#include "core/replica/clients/schedule.h"
#include "core/replica/clients/write_back.h"
#include "core/replica/execute.h"
#include "core/wire/message.h"

#define SLOTS_MAX    256u /* of a session */
#define SESSIONS_MAX 65536u
#define CALLS_MAX    8192u /* requests under way; more are left unanswered and come again */
#define SESSION_MARK UINT64_C(0xffffffff) /* the slot that says that a session exists */
#define LOCKS_MARK   UINT64_C(0xfffffffe) /* the slot that says that it may hold locks */
#define ANSWERS_SESSION \
    0u /* no client's: its slots are those of answers.c, its mark the key of seals */

struct clients;
struct call;
struct transaction;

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
    uint32_t from; /* where answers go */
    uint32_t slot_count;
    struct slot *slots;
    bool held; /* has answered the question of the round, see orphans.c */
    bool closing;
    /* client_leases.c */
    struct grant_list held_grants, recalled_grants;
    uint64_t promised_until, epoch;
    uint64_t remind_at;
    uint32_t reminded;
    bool passed_over;  /* a change did not wait for a lease of it, and it has not given it back */
    bool due, crowded; /* is to be sent a recall; has as many leases as it may */
    struct session *due_next;
    uint64_t removes_in;  /* the directory in which it has removed a name last: lease_ahead.c */
    bool marked, claimed; /* it may hold locks; it has said which: see locks.c */
    uint64_t lock_number; /* delegations.c: of its latest lock request */
    uint64_t era;         /* stateless.c: of its locks */
    uint64_t moves;       /* stateless.c: as it has counted them */
    uint32_t asker;       /* relay.c: `from` passes on what is said to it */
    struct stamp mark;    /* of the record that says so */
    struct write_back write_back;
};
RB_HEAD(sessions, session);

struct answer;

/* Calls that wait for the same kind of thing. Each is in one list at most. */
struct call_list {
    struct call *first, *last;
};

/* paths.c: how far the search for a name of an inode has come. */
struct path_search {
    uint64_t ino; /* 0: there is none */
    struct stamp at;
    struct object_key next;
    enum err refusal; /* the answer if it finds no other name */
};

struct call {
    /* What a call that has ended leaves to the next: memory, and what it holds. */
    struct request request; /* comes first; request_begin clears it */
    struct arena reply;     /* memory of a kept answer */
    uint8_t *bytes, *into;
    size_t bytes_room, into_room;
    /* All else, from `clients` on, is zero when a call begins: see call_take. */
    struct clients *clients;
    struct call *next, *prev;           /* of all calls */
    struct call_list *list;             /* that it waits in, or NULL */
    struct call *wait_next, *wait_prev; /* of these */
    uint64_t reign, session, serial;
    uint64_t began_ns; /* when somebody wants to know how long it took */
    uint32_t slot, from;
    struct stamp need;    /* what the answer rests on */
    uint64_t read_at;     /* what it rests on was read then; 0: it is committed by itself */
    struct stamp state;   /* near: all that is committed up to there was there when it was read */
    struct store_pin pin; /* near: of the state that it reads, */
    bool pinned;          /* if that is not the newest */
    bool change;          /* an operation that alters the volume */
    bool near;            /* a read that any copy may answer */
    bool guest;           /* guests.c: one that is carried out, or waits for that */
    bool leased;          /* near, under its sender's lease: backup_reads.c */
    bool dropped;         /* nobody wants the answer any more */
    bool caches;          /* its sender keeps what it is supplied with */
    bool delayed;         /* the commit was refused: see client_leases.c */
    bool stepped;         /* a part of it is committed */
    int64_t now;          /* op.now as it came */
    struct granted *wants[CALL_WANTS];
    uint32_t want_count, ino_count;
    struct message_lease lease; /* what goes with the answer */
    uint64_t sequence, after;   /* write_back.c */
    uint64_t first;             /* likewise: what the agent waited for when it sent it */
    bool able;
    bool durable;          /* answered when what it rests on is stable: group.h */
    struct stamp recorded; /* what the answer rests on besides */
    uint64_t *inos;
    void (*finished)(struct call *call); /* of the replica manager's own; NULL: of a client */
    uint64_t ticket, ticket_since;       /* BEGIN: its place in the queue, or 0 */
    struct two_phase_owner passer;       /* waits for transactions: schedule.c */
    uint64_t passes_since, passes_ino;   /* timestamp: what it waits for; or 0 */
    uint64_t barred_ino, doubt_since;    /* prepared.c: what it waits for; BEGIN: since when */
    bool barred_writes;
    struct transaction *transaction; /* that it is an operation of; or NULL */
    struct answer *answer;           /* answers.c: who asked, or NULL */
    uint64_t fence;                  /* stateless.c */
    uint64_t moves;                  /* lessees.c, LE6: of its client, when that sent it */
    bool irregular;                  /* likewise */
    uint32_t asker;                  /* relay.c */
    struct stamp before;             /* cache hints: the record before its own, */
    struct fs_attr directory;        /* and where it has made or removed a name */
    uint64_t undone;                 /* group_ops.undone, before its change was made */
    struct shared *payload;
    struct path_search search;
    struct chunk_direct direct; /* direct.c */
};

enum orphan_step { ORPHANS_REST, ORPHANS_SEEN, ORPHANS_ASKED, ORPHANS_RECLAIM };

struct orphans {
    enum orphan_step step;
    uint64_t since, round, from; /* from: where the next look begins */
    uint64_t *inos;
    uint32_t count, next;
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

/* serve.c */
void serve_request(struct clients *c, uint32_t from, const struct message *message);
/* A read that any copy may answer, ready to be executed. NULL: not by this one now, as its client
 * is told. */
struct call *serve_near(struct clients *c, uint32_t from, const struct message *message);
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
/* Answers a request, or a renewal, with an error alone. */
void serve_refuse(struct clients *c, uint32_t to, const struct message *about, enum err err);
/* One that was never asked before, by whoever has this slot (NULL: it is not remembered). */
void serve_new(struct call *call, struct slot *slot, const struct message *message);
struct call *call_take(struct clients *c); /* the replica manager's own */
/* For a request: who asked, and what the answer has to wait for. */
struct call *call_of(struct clients *c, uint32_t from, const struct message *request);
void call_execute(struct call *call);
void call_executed(struct call *call);                 /* its request has err, result and seen */
void call_answer_now(struct call *call, enum err err); /* without being executed */
void call_wait(struct call *call, struct stamp need);  /* then it is answered */
void call_free(struct call *call);
/* What is remembered of whoever asked; NULL: nothing. */
struct slot *call_slot(const struct call *call);
/* Into a list, behind `before`; NULL: as the first. */
void call_enlist(struct call_list *list, struct call *before, struct call *call);
void call_leave(struct call *call); /* the list that it is in, if any */
/* Something is in its way: it is executed anew when that is gone. */
void call_park(struct call *call);
void calls_go_on(struct clients *c);   /* those that are parked, as far as their way is free */
void calls_abandon(struct clients *c); /* also those under way: the process dies */

/* orphans.c */
void orphans_tick(struct clients *c);
/* During a round: a session is asked what it has open. */
void orphans_ask(struct clients *c, uint32_t to, uint64_t session, uint32_t asker);
void orphans_held(struct clients *c, uint32_t from, const struct message *message);
void orphans_reset(struct clients *c);

/* counting.c */
void counting_tick(struct clients *c);
void counting_end(struct clients *c);

#endif
