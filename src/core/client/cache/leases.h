/* SPDX-License-Identifier: MIT
 *
 * leases.h: what an agent answers without asking: reads (leases.c), and changes (write_back.c),
 * from what it was supplied with (cache.c).
 */
#ifndef PACTFS_AGENT_LEASES_H
#define PACTFS_AGENT_LEASES_H

#include "core/client/cache/batching.h"
#include "core/client/cache/cache.h"
#include "core/client/cache/grantor.h"
#include "core/client/cache/idle_leases.h"
#include "core/client/cache/joining.h"
#include "core/client/cache/round_trip.h"
#include "core/client/cache/slices.h"
#include "core/client/cache/write_errors.h"
#include "core/client/session/remote.h"
#include "core/fs/fs.h"
#include "core/wire/message.h"

#define RECALLS_MAX 16u /* that whoever keeps answers is at */

struct remote;
struct request;
struct slot;
struct unsent_entry;

/* What the primary wants back. */
struct recall {
    uint64_t token; /* 0: none */
    uint64_t serial, epoch;
    uint64_t after; /* write_back.c, D4 */
    bool forgotten;
    uint64_t *inos;
    uint32_t count, from;
    bool answered; /* and kept only for `newer` */
    struct {
        uint64_t serial, epoch; /* epoch 0: none */
    } newer;                    /* leases.c, E8 */
};

struct leases {
    struct cache cache;
    struct fs_volume volume;
    struct workspace ws; /* for questions of our own */
    struct grantor grantor;
    uint64_t epoch;
    uint64_t until;    /* when the promise ends */
    uint64_t asked_ns; /* for its renewal, last */
    uint64_t used_ns;
    uint32_t unsure, stray_count;
    struct recall recalls[RECALLS_MAX];
    struct slice slices[SLICES_MAX];
    struct round_trip round_trip;
    struct idle_leases idle;
    uint64_t tokens;
    uint64_t answered, recalled; /* since start: requests, inodes */
};

struct logged_pages;
struct owed;

struct inode_numbers {
    uint64_t next, to;
};

struct write_back {
    bool able;
    uint64_t last; /* the number of the last change that was answered here */
    struct batching batching;
    struct joining joining;
    uint64_t synced_ns; /* when a program last asked for a sync; 0: never */
    uint64_t hurried;   /* the primary knows that somebody waits for all up to this one */
    struct inode_numbers given, own; /* by the session; with an heir */
    struct remote_heir heir;         /* write_back.c, D8; all NULL: there is none */
    bool handed_over;                /* the heir makes what is owed */
    struct owed *failed;             /* could not be made, and is to be handed over, too */
    int64_t time;
    uint32_t count; /* answered, and not made */
    size_t bytes;
    struct write_errors *errors; /* write_back.c, D5; NULL: there has been none */
    struct logged_pages *logged; /* D10; NULL: the volume has no chunks */
    struct owed *free, *all;
};

/* --- leases.c --- */

void leases_init(struct remote *remote);
/* Before the first request: the cache takes its size from the budget, which may be NULL. */
void remote_use_memory(struct remote *remote, struct memory_budget *budget);
void leases_free(struct remote *remote);
/* True: the request has been answered from the cache. */
bool leases_answer(struct remote *remote, struct request *request);
/* A change is about to be sent / has ended, answered or not. */
void leases_expose(struct remote *remote, struct slot *slot);
void leases_settle(struct remote *remote, struct slot *slot);
/* The answer to what is in the slot. */
void leases_take(struct remote *remote, struct slot *slot, const struct message *message);
/* It ended without one / the primary has answered a later one in the same slot. */
void leases_astray(struct remote *remote, struct slot *slot);
void leases_found(struct remote *remote, struct slot *slot);
/* An answer to what was sent at `sent_ns` says how long the promise lasts. */
void leases_promised(struct remote *remote, const struct message_lease *lease, uint64_t sent_ns);
void leases_recall(struct remote *remote, uint32_t from, const struct message *message);
void leases_new_session(struct remote *remote);
void leases_revoked(struct remote *remote); /* the session goes on without them */
void leases_wake(struct remote *remote);
void leases_tick(struct remote *remote, uint64_t now);

/* Some that was answered has been made: recalls may be answered. */
void leases_followed(struct remote *remote);

struct cached_call {
    struct leases *leases;
    enum err (*operation)(struct workspace *ws, const struct fs_volume *volume,
                          const struct fs_op *op, struct fs_result *result); /* as fs_apply */
    const struct fs_op *op;
    struct fs_result *result;
    const struct remote *writer; /* which would write it back (D10 of write_back.c); or NULL */
};
/* Runs it over what the cache has. NEED: that lacks something, or the call exceeds its budget. */
enum err leases_run(struct cached_call *call, struct workspace *ws);
/* The same for fs_apply of an operation that is not written back. */
enum err leases_apply(struct leases *leases, struct workspace *ws, const struct fs_op *op,
                      struct fs_result *result);

/* For request.keep_ns of an answer that rests on leases. */
uint64_t leases_keep_ns(const struct remote *remote, uint64_t now);
/* Must the replica be asked, when that has returned `err`? */
bool leases_cannot_tell(const struct remote *remote, enum err err);

/* --- write_back.c --- */

/* True: the change has been answered, and is asked for. */
bool write_back_answer(struct remote *remote, struct request *request);
/* Asks for a change that the last process has answered. */
void write_back_restore(struct remote *remote, struct unsent_entry *entry, const struct fs_op *op);
/* D5: a change of these inodes (zeros do not count) has failed; NULL: of any. */
void write_back_note_error(struct remote *remote, const uint64_t *inos, uint32_t count,
                           enum err err);
/* Likewise, but the syncs of other files do not report it. */
void write_back_note_fenced(struct remote *remote, uint64_t ino, enum err err);
/* Changes are lost in a fork. Their files fail by themselves, so only a sync of all reports it. */
void write_back_note_fork(struct remote *remote);
enum err write_back_error(struct remote *remote, const struct request *sync); /* to report */
/* The time of a change that is made here: it does not go back. */
int64_t write_back_time(struct remote *remote);
/* Somebody waits until all that was answered has been made. */
void write_back_hurry(struct remote *remote);
/* Of the request of an answered change. */
enum fs_batch write_back_batch_of(const struct request *request);
void write_back_begin(struct remote *remote, const struct message_numbers *numbers);
/* Where replicas give numbers in small lanes: is another needed? / Takes it, if so. */
bool write_back_lacks_numbers(const struct remote *remote);
void write_back_take_numbers(struct remote *remote, const struct message_numbers *numbers);
void write_back_free(struct remote *remote);
/* All that is under way is about to end without an answer: an heir takes what was answered. */
void write_back_lose(struct remote *remote);
/* May the primary count this session among the holders of leases? */
bool leases_are_held(const struct remote *remote);

#endif
