/* SPDX-License-Identifier: MIT
 *
 * guard.h: keeps a replica from being lost because the registry, its home or another replica went
 * back in time. It asks the other replicas for their lineages, and carries out the verdict of
 * core/replica/succession.h. The node and the simulator provide the facts and the effects.
 *
 *     IDLE -> ASKING -> [CHANGING the registry | PRESERVING a copy] -> IDLE
 *
 * A replica whose volume the registry does not know:
 *
 *     the registry has purged/UUID     it was purged while this node was away: erase it
 *     the registry may have lost it    register it again
 *     otherwise                        quarantine it
 *
 * Invariants
 *   GU1  A whole store is overwritten only in the state that was found redundant, or was preserved.
 *   GU2  A replica is erased only if it is redundant, or its volume was purged. Any other that the
 *        cell does not want goes into quarantine.
 *   GU3  The registry is corrected by compare-and-swap on the view that was judged, so a watch that
 *        merely lags changes nothing. A takeover also depends on the node's incarnation, because
 *        the replica may hear of its fence only afterwards.
 *   GU4  A witness forgets committed changes that the volume has lost only after it was preserved.
 *   GU5  The home notes, outside the replica's directory, how far its store has committed changes
 *        on the disk; after an orderly stop, where its log ends. A store that ends before that has
 *        been restored alone, and is fenced.
 */
#ifndef PACTFS_CELL_GUARD_H
#define PACTFS_CELL_GUARD_H

#include "core/cell/guard_facts.h"
#include "core/cell/incarnation.h"
#include "core/replica/lineage.h"

struct guard;

enum replica_fate {
    REPLICA_STAYS,
    REPLICA_PURGED,     /* erased, with its volume */
    REPLICA_REDUNDANT,  /* erased: the replicas that replaced it cover it */
    REPLICA_SUPERSEDED, /* quarantined: they may not */
    REPLICA_UNKNOWN,    /* quarantined: the registry does not know its volume */
};

enum preserve_cause {
    PRESERVE_CHANGES, /* the replica may have some that the others lack */
    PRESERVE_WITNESS, /* GU4 */
};

struct guard_question {
    struct guard *guard;
    uint32_t node;
    bool is_member; /* of the view; another node is not asked if it is known to be down */
};

struct guard_ops {
    struct guard_facts (*look)(void *ctx);
    /* The replica manager may have a thread of its own. `enter` runs a function of that thread on
     * the guard's; after `recall` the guard may use the manager in this turn of the loop. */
    void (*enter)(void *ctx, void (*run)(void *argument), void *argument);
    void (*recall)(void *ctx);
    /* Gets that node's guard_answer; then, later, guard_answered. False: it is not asked. */
    bool (*ask)(void *ctx, struct guard_question *question);
    /* Copies the open store, and quarantines the copy if guard_copy_is_current; then, later,
     * guard_preserved. */
    void (*preserve)(void *ctx, enum preserve_cause cause);
    /* Keeps a proof that the volume has lost changes up to this time of a stamp. May be NULL. */
    void (*note_loss)(void *ctx, uint64_t time);
    /* GU5: the time of a stamp; 0: there is none. It need not be durable. May be NULL. */
    void (*keep_progress)(void *ctx, uint64_t time);
    bool (*keep_fenced)(void *ctx, enum fence_cause cause); /* durably */
    void (*restart)(void *ctx);                             /* the replica manager, later */
    void (*say)(void *ctx, const char *line);
    void (*trouble)(void *ctx, const char *sentence); /* for the administrator; "": it has ended */
};

struct guard_options {
    const struct guard_ops *ops;
    void *ctx;
    struct env *env;
    struct registry *registry;
    struct incarnation *incarnation;
    struct lineage *lineage; /* the caller may read it */
    const char *node_name;
    enum fence_cause fenced; /* as it was kept */
    uint64_t progress;       /* likewise */
    uint64_t keep_ns;        /* a replica that went elsewhere is kept so long */
};

struct guard *guard_new(const struct guard_options *options);
bool guard_busy(const struct guard *guard);
/* When it is not busy, or the process has died. */
void guard_free(struct guard *guard);

/* For rm_options.guard, right before rm_new. */
struct rm_guard *guard_attach(struct guard *guard, struct store *store);
/* GU5: the replica manager has stopped, and the store is still open. */
void guard_note_stop(struct guard *guard, const struct replica_manager *manager,
                     struct store *store);
/* The store is being opened or closed. */
void guard_reset(struct guard *guard);
/* The registry's view may have changed. */
void guard_follow(struct guard *guard);
/* Once a second. Anything but REPLICA_STAYS is for a closed replica that the cell does not want. */
enum replica_fate guard_tick(struct guard *guard);
/* A rescue gives up what another home has acknowledged. The replica manager has to restart. */
bool guard_unfence(struct guard *guard);

/* The encoded lineage of a whole replica; else data is NULL. */
struct bytes guard_answer(struct guard *guard, uint8_t out[LINEAGE_BYTES]);
/* data NULL: no whole replica has answered. Empty: one whose version keeps no lineage. */
void guard_answered(struct guard_question *question, struct bytes lineage);

/* For the whole, open store of a volume that another cell serves, which has its changes up to
 * `copied`. True: it has no later ones, or its present state is in quarantine. False: ask again. */
bool guard_preserves(struct guard *guard, struct store *store, struct stamp copied);

bool guard_copy_is_current(struct guard *guard);
/* AGAIN: the copy was not current. Any other error comes with a sentence. */
void guard_preserved(struct guard *guard, enum err err, const char *why);

#endif
