/* SPDX-License-Identifier: MIT
 *
 * gossip.h: one replica among others, as the files of its manager share it.
 *
 *   lazy.c     its beginning and end, what arrives, time
 *   work.c     what it has its own executor do: taking updates, giving them, forgetting
 *   gossip.c   what replicas tell each other
 *   pull.c     who sends which updates to whom
 *   decide.c   what more than half of all decide
 *   asked.c    what clients/ and repair/ ask of the scheme
 */
#ifndef PACTFS_REPLICA_LAZY_GOSSIP_H
#define PACTFS_REPLICA_LAZY_GOSSIP_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/env/transfer.h"
#include "core/registry/records.h"
#include "core/replica/clients/clients.h"
#include "core/replica/gossip/bayou/decide.h"
#include "core/replica/gossip/causal_cut.h"
#include "core/replica/gossip/comparison.h"
#include "core/replica/gossip/discarded.h"
#include "core/replica/gossip/journal.h"
#include "core/replica/gossip/lazy.h"
#include "core/replica/gossip/peer_barrier.h"
#include "core/replica/gossip/pull.h"
#include "core/replica/gossip/rebuild/rebuild.h"
#include "core/replica/gossip/retention.h"
#include "core/replica/gossip/snapshots.h"
#include "core/replica/gossip/space.h"
#include "core/replica/gossip/spread.h"
#include "core/replica/repair/repair.h"

/* What a replica says of itself. */
struct have {
    bool asks;     /* to be told what it lacks */
    bool whole;    /* it has a copy of the volume; else it wants one */
    uint64_t time; /* it makes nothing earlier any more */
    struct past past;
    uint64_t numbered;                /* so many decisions have taken effect there */
    uint32_t count, nodes[GROUP_MAX]; /* that have replicas, as far as it knows */
    struct barrier_report barrier;
    struct retention_report retention;
    struct discarded discarded; /* only after `retention` */
};
struct bytes have_encode(const struct have *have, struct arena *arena);
enum err have_decode(struct bytes bytes, struct arena *arena, struct have *out);

struct neighbour {
    uint32_t node;
    bool whole, known;    /* known: what follows was said by it */
    bool owed;            /* it has told something, and is to hear when that is on the disk */
    bool redundant;       /* it has told nothing new, and hears so in the next round: LG7 */
    bool confirms;        /* RB2 of rebuild.h */
    bool rebuilding;      /* it salvages, or is about to discard its state */
    bool echoes;          /* it has heard of this start */
    bool full;            /* it has no space for updates */
    uint64_t incarnation; /* a random number for each of its starts */
    uint64_t heard;
    uint64_t wait;        /* it was told something: not before, unless it says what it has */
    struct transfer told; /* nor while that is in transit */
    uint64_t asked;       /* when it was, last */
    bool wants;           /* it has asked for what it lacks */
    uint64_t time, numbered;
    struct past has;
    struct stamp room[PAST_MOST];
    uint32_t count, nodes[GROUP_MAX];
    struct retention_peer retention;
    struct discarded discarded;
    struct pull_giving giving;
    struct pull_taking taking;
    struct peer_barrier barrier;
};

/* A request of the replica's own. */
struct work {
    struct request request; /* first */
    struct lazy *l;
    enum err (*apply)(struct work *work); /* as replica_rules.apply, for work_run */
    void (*over)(struct work *work);
    bool busy;
    bool delayed, withholds;    /* it waits for leases; it has had to (LE3 of clients/lessees.c) */
    uint32_t node;              /* whom it is about */
    struct journal_floor floor; /* trim */
    struct bytes bytes;         /* take: updates; the work's */
    uint64_t refused;           /* take: journal_status.refused before it */
    uint64_t pull;              /* give: the number of the one that it answers; 0: it pushes */
    struct past has;            /* give: what the node has */
    struct stamp room[PAST_MOST];
};

struct lazy {
    struct replica_manager face; /* comes first */
    struct group group;
    struct env *env;
    struct store *store;
    struct registry *registry;
    struct contract contract;
    struct timing timing;
    struct replica *replica;
    struct replica_rules rules;
    struct clients *clients;
    struct repair *repair;
    struct journal *journal;
    struct orderer *orderer; /* replica/gossip/optimistic; NULL: each replica answers alone */
    uint64_t most_bytes;
    struct neighbour neighbours[GROUP_MAX];
    uint32_t neighbour_count;
    struct work load, take, give, trim, cutting;
    struct pulls pulls;
    struct barrier_rounds rounds;
    struct causal_cut cut;
    struct comparison *comparison;
    struct lazy_snapshots snapshots;
    struct lazy_space space;
    struct retention retention;
    struct rebuild rebuild;
    uint64_t incarnation;
    struct arena told; /* what an answer says of the past */
    bool loaded;       /* the journal is */
    bool serves;       /* and clients are answered */
    uint32_t donor;    /* whose copy it wants */
    uint64_t donor_since;
    struct env_timer tick;
    uint64_t next_round, round;
    uint64_t next_idle_round; /* LG8 */
    struct spread spread;
    bool interested;  /* in what was heard last */
    bool leaves;      /* the node shall have no replica any more */
    enum err refused; /* why updates could not be taken last; OK: they could */

    struct store_sync sync;
    bool syncing;
    struct stamp sync_stamp, durable;
    struct past durable_past, sync_past; /* of the journal */
    struct stamp durable_room[PAST_MOST], sync_room[PAST_MOST];
    uint64_t durable_time, sync_time, durable_numbered, sync_numbered;
    struct deciding deciding;

    enum err broken;
    bool broken_told;
    void (*failed)(void *ctx, enum err err);
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    uint64_t stop_since;

    uint32_t uid, gid;
    struct {
        bool active;
        rm_done *done;
        void *ctx;
        struct store_sync sync;
        struct registry_change change;
    } found;
    char view_key[REGISTRY_KEY_MAX + 1];
};

static inline uint64_t now_ns(const struct lazy *l)
{
    return l->env->ops->mono_ns(l->env);
}

static inline struct lazy *lazy_of(struct group *group)
{
    return OWNER(group, struct lazy, group);
}

/* --- lazy.c --- */

void lazy_broke(struct lazy *l, enum err err);
void lazy_set_whole(struct lazy *l, bool whole);
/* What the replica remembers outside the volume: whether it is whole, and its horizon. */
enum err lazy_write_note(struct lazy *l);
/* What is in the log goes to the disk, unless that is under way. */
void lazy_sync(struct lazy *l);
/* The store has another state than the journal knows: it is read anew, and then served. */
void begin_anew(struct lazy *l);
void past_copy(struct past *to, const struct past *from); /* to->last has room */

/* --- work.c --- */

void work_begin(struct lazy *l);
void work_run(struct work *work, const struct fs_op *op);
void work_load(struct lazy *l);
void work_settle(struct lazy *l);
bool work_may_take(const struct lazy *l);
/* Copies them, or drops them if it may not take now. / It may, and frees them. */
void work_take(struct lazy *l, uint32_t from, struct bytes updates);
void work_take_over(struct lazy *l, uint32_t from, struct bytes updates);
void work_give(struct lazy *l, struct neighbour *to);
void work_trim(struct lazy *l, const struct journal_floor *floor);
/* Leases may have been returned, or have expired. */
void work_go_on(struct lazy *l);
bool work_busy(const struct lazy *l);
void work_abandon(struct lazy *l);

/* --- gossip.c --- */

struct neighbour *neighbour_find(struct lazy *l, uint32_t node);
void gossip_have(struct lazy *l, uint32_t from, const struct message *m);
void gossip_updates(struct lazy *l, uint32_t from, const struct message *m);
void gossip_tell(struct lazy *l, uint32_t to, bool asks); /* what is here */
void gossip_pump(struct lazy *l);                         /* updates to whom lacks them */
bool gossip_may_spread(const struct lazy *l, const struct neighbour *to); /* by `propagate` */
void gossip_synced(struct lazy *l);
void gossip_find_side(struct lazy *l); /* LG6: majority or minority */
void gossip_tick(struct lazy *l);
/* Up to its time every replica that is not excused has all, and has said so in what is here. */
struct journal_floor gossip_floor(const struct lazy *l);
/* It is to tell what is missing here. */
void gossip_ask(struct lazy *l, struct neighbour *n);
/* Updates of this replica (when it leaves: all that are here) that nobody else is known to have;
 * what a neighbour lacks. */
uint64_t gossip_unsent(const struct lazy *l);
uint64_t gossip_lacks(const struct lazy *l, const struct neighbour *n);

/* --- asked.c --- */

extern const struct group_ops lazy_group;
extern const struct repair_ops lazy_repair;

#endif
