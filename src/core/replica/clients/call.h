/* SPDX-License-Identifier: MIT
 *
 * call.h: an operation at a replica, from its arrival to its answer.
 *
 *     FREE -> READY -> EXECUTING -> EXECUTED -> COMMITTING -> FREE
 *              ^ |                     |
 *              | +-----> BLOCKED <-----+
 *              +------------+
 *
 * A call whose answer is known, such as a duplicate's or that of a commit which has waited for its
 * steps, goes from READY to COMMITTING.
 *
 * Invariants
 *   CA1  Only call_enter changes the phase. A call may be freed in any phase but EXECUTING.
 *   CA2  A call is in a list exactly while it is BLOCKED or COMMITTING.
 *   CA3  A BLOCKED call has a reason. Execution may find one, and then gives no answer.
 *   CA4  A call that any replica may answer gets no lease.
 */
#ifndef PACTFS_REPLICA_CLIENTS_CALL_H
#define PACTFS_REPLICA_CLIENTS_CALL_H

#include "core/chunk/direct.h"
#include "core/replica/clients/barrier.h"
#include "core/replica/clients/bound.h"
#include "core/replica/clients/client_leases.h"
#include "core/replica/clients/confined_leases.h"
#include "core/replica/clients/programs.h"
#include "core/replica/clients/schedule.h"
#include "core/replica/clients/throttle.h"
#include "core/replica/execute.h"
#include "core/wire/message.h"

enum call_kind {
    CALL_LEADER, /* a client's request, at the replica that leads */
    CALL_OWN,    /* of that replica itself: `finished` takes the place of a reply */
    /* Any replica may answer the others: near.c. */
    CALL_NEAR,   /* a read, where the contract allows it */
    CALL_GUEST,  /* guests.c */
    CALL_LEASED, /* a read under its sender's lease: backup_reads.c */
    CALL_HOSTED, /* of a transaction that this replica hosts: extension.h */
};

enum call_phase {
    CALL_FREE,
    CALL_READY,
    CALL_BLOCKED,
    CALL_EXECUTING,
    CALL_EXECUTED,
    CALL_COMMITTING, /* the answer is fixed, and waits until `need` is committed */
};

enum call_reason {
    REASON_NONE,
    /* Each of these has its own queue. */
    REASON_BACKLOG, /* the log or the slowest replica has no room */
    REASON_GUESTS,  /* too many guests' reads are executing */
    REASON_PATH,    /* paths.c searches for a name */
    REASON_STEPS,   /* a commit is decided, and takes effect in steps: Q9 of prepared.c */
    /* For these a call is parked. */
    REASON_WRITE_BACK,  /* changes that a client has answered come first */
    REASON_BATCH,       /* the rest of its batch is about to arrive: batch.h */
    REASON_LEASES,      /* other clients may still answer from what it uses */
    REASON_DELEGATION,  /* a client has the file's locks */
    REASON_ISOLATION,   /* a transaction uses the same inodes: schedule.c */
    REASON_PREPARED,    /* likewise one that awaits its decision */
    REASON_TRANSACTION, /* its own cannot begin or end yet */
    REASON_SCHEME,      /* the replicas have to decide something first */
    REASON_BARRIER,     /* barrier.c */
    REASON_PROGRAMS,    /* other clients are asked whether they execute its file */
    REASON_ORPHANS,     /* unlinked files fill its quota, and may be closed: orphans.c */
    REASON_THROTTLE,    /* a large write lets small changes pass: throttle.h */
};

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

    /* All else, from `clients` on, is zero when a call begins. */
    struct clients *clients;
    enum call_kind kind;
    enum call_phase phase;
    enum call_reason reason;
    struct call *next, *prev;           /* of all calls */
    struct call_list *list;             /* that it waits in, or NULL */
    struct call *wait_next, *wait_prev; /* of these */
    void (*finished)(struct call *call);

    /* --- the request --- */
    uint64_t reign, session, serial;
    uint32_t slot, from;
    uint32_t asker; /* relay.c */
    uint64_t began_ns;
    struct message_seen position; /* its client's, without an ancestry */
    int64_t now;                  /* op.now as it came */
    bool change;                  /* an operation that alters the volume */
    bool durable;                 /* answered when what it rests on is stable: group.h */
    bool dropped;                 /* nobody wants the answer any more */
    struct shared *payload;       /* of a write, or of a large read */
    struct bytes scopes;          /* confinement.h: its own copy; empty: it is not confined */
    enum coverage coverage;
    struct path_search search;
    struct bound_call bound;
    uint64_t closing_until_ns;  /* passes.h, PP2; 0: it has not waited for that */
    struct chunk_direct direct; /* direct.c */

    /* --- the answer --- */
    struct stamp need;     /* what it rests on */
    struct stamp recorded; /* and besides */
    uint64_t read_at;      /* that was read then; 0: it is committed by itself */
    bool stepped;          /* a part of the change is committed */
    struct throttle_probe probe;

    /* --- leases and write-back --- */
    bool caches;                     /* its sender keeps what it is supplied with */
    bool able;                       /* and writes back */
    uint64_t sequence, after, first; /* as in message_behind */
    uint64_t order;                  /* likewise */
    bool followed, lacks_blocks;     /* likewise */
    uint32_t followers;              /* of its batch, once that is committed: batch.h */
    enum replay_rule replay;         /* these two as in message_resume */
    uint64_t precondition;
    bool revoked; /* its session has been suspended since it came */
    struct granted *wants[CALL_WANTS];
    uint32_t want_count;
    uint64_t missing_ino;       /* it waits because a MISSING session may have changed this; or 0 */
    uint32_t lease_waits;       /* how often it has waited for recalls */
    uint64_t round_trip_ns;     /* as in message_behind */
    struct message_lease lease; /* goes with the answer, as do `inos` */
    uint64_t *inos;
    uint32_t ino_count;

    /* --- transactions --- */
    struct transaction *transaction;   /* that it is an operation of; or NULL */
    uint64_t ticket, ticket_since;     /* BEGIN: its place in the queue, or 0 */
    uint64_t doubt_since;              /* BEGIN: it has waited for prepared ones */
    struct two_phase_owner passer;     /* REASON_ISOLATION, with locks */
    uint64_t passes_since, passes_ino; /* with timestamps */
    uint64_t barred_ino;               /* REASON_PREPARED */
    bool barred_writes;

    /* --- unused by the default contract's changes --- */
    struct call_barrier barrier;
    struct call_programs programs;
    struct {
        uint64_t until_ns;  /* 0: it has not waited for them */
        struct stamp up_to; /* the last record when its quota refused it */
        uint64_t reclaims;  /* until then */
    } orphans;
    struct {
        struct stamp state;   /* all that is committed up to there was there when it was read */
        struct store_pin pin; /* of that state, if it is not the newest */
        bool pinned;
    } near;
    struct {
        struct answer *answer; /* answers.c: who asked, or NULL */
        uint64_t fence, moves; /* as in message_visit */
        bool irregular;        /* lessees.c, LE6 */
    } stateless;
    struct {
        struct stamp before;      /* cache hints: the record before its own, */
        struct fs_attr directory; /* and where it has made or removed a name */
        struct stamp cached;      /* the state of its sender's cache: message_written */
        uint64_t undone;          /* group_ops.undone, before its change was made */
        uint64_t numbers_since;   /* a hosted BEGIN has waited for inode numbers */
    } extension;
};

static inline bool call_is_near(const struct call *call)
{
    return call->kind >= CALL_NEAR;
}

/* Its sender has answered it, under exclusive leases that it still has. */
static inline bool call_is_written_back(const struct call *call)
{
    return call->sequence && call->replay == REPLAY_NONE;
}

/* Both give a call that is READY. */
struct call *call_own(struct clients *c, void (*finished)(struct call *call));
struct call *call_of(struct clients *c, enum call_kind kind, uint32_t from,
                     const struct message *request);
void call_confine(struct call *call, struct bytes scopes); /* once; they may be empty */
void call_free(struct call *call);

void call_enter(struct call *call, enum call_phase phase);
/* It will be executed anew, as if for the first time, except with REASON_STEPS. */
void call_block(struct call *call, enum call_reason reason);
/* What is remembered of whoever asked; NULL: nothing. */
struct slot *call_slot(const struct call *call);

/* A write that throttle.h counts; one that it does not admit now. */
bool call_is_large_write(const struct call *call);
bool call_is_throttled(const struct call *call);

void calls_go_on(struct clients *c);   /* those that are parked, as far as their way is free */
void calls_abandon(struct clients *c); /* also those under way: the process dies */

#endif
