/* SPDX-License-Identifier: MIT
 *
 * journal.h: the updates of all replicas that one replica knows, and the volume as they leave it.
 *
 * Words
 *   author    one life of a replica: it has another number after each start, so that nobody takes
 *             what a restored backup does for what was done before
 *   update    a change with its time, its author, and what the author had: its past
 *   order     by time, then author. An update's causes have earlier times (Lamport 1978)
 *   late      an update that comes when later ones have taken effect
 *   touches   the objects that an update reads and writes when it takes effect
 *
 * Law
 *   LZ1  The volume is what is left when all updates that are known take effect in their order, by
 *        the rules of replica/reconcile/replay.h; whoever knows the same has the same.
 *   LZ2  An update is taken when its causes are there, and once.
 *   LZ3  For a late one, those behind it that touch what it touches are undone, the last first, and
 *        then take effect anew. Whoever touches nothing of that would do the same again.
 *   LZ4  Each commit leaves what some of the updates, in their order, leave: all that were known
 *        before, unless more had to be undone than one commit takes. Until that has been made good
 *        nobody is answered.
 *   LZ6  A client's request takes effect once, however many replicas it has asked: of several
 *        updates with the same call the first counts. It does so too if a later call comes first.
 *   LZ7  Where the order is committed (Bayou), each decision gives the updates among its causes
 *        their final places: behind those that had one, in their order, and before all others. So a
 *        replica that knows as many decisions has the same updates in the same final places.
 *   LZ8  Decisions are updates of an author that is no replica's. Each has the one before it among
 *        its causes (council.h). A change that is asked for in a directory with the attribute
 *        user.pactfs.update becomes one: so all replicas have these in one order (forced updates).
 *        A restored acceptor can let a second one take a place; that one is refused.
 *   LZ9  By what a removal leaves, updates find out about it that were made without it. When
 *        everybody has it and them, that goes: by an update, so in one place of the order.
 *   LZ5  What an update takes to be undone is kept with it until everybody has it, and everything
 *        that was made without it; unless it is omitted (omitted.h).
 *
 * Everything is in objects of the volume, and goes through a workspace: each function is as
 * fs_apply, and journal_committed follows when what it wrote is committed.
 *
 * Sources: Ladin, Liskov, Shrira and Ghemawat, "Providing high availability using lazy replication"
 * (1992); Terry et al., "Managing update conflicts in Bayou" (1995).
 */
#ifndef PACTFS_REPLICA_LAZY_JOURNAL_H
#define PACTFS_REPLICA_LAZY_JOURNAL_H

#include "core/fs/fs.h"
#include "core/membership/view.h"
#include "core/replica/gossip/update.h"
#include "core/replica/reconcile/replay.h"

struct journal;

/* While a replica is away, each start of another one that then changes something adds an author to
 * the past of all. Each replica may add so many: so all that they bring when they meet again has
 * room, whoever was away from whom. One more is that of decisions. */
#define LIVES_MOST(replicas) ((PAST_MOST - 1) / (replicas))

struct journal_options {
    const struct fs_volume *volume;
    uint32_t node;       /* where this replica is */
    uint32_t replicas;   /* of the volume */
    uint64_t most_bytes; /* that one commit changes, about */
    bool commits;        /* the order is committed: LZ7 */
    bool judges;         /* there are transactions: replica/gossip/optimistic/verdict.h */
    uint64_t (*random)(void *ctx);
    uint64_t (*wall_ns)(void *ctx);
    /* As clients_locker and clients_break_locks. Or NULL, both. */
    uint64_t (*locker)(void *ctx, uint64_t ino, uint64_t but);
    void (*break_locks)(void *ctx, uint64_t session);
    void *ctx;
};

/* Never NULL. */
struct journal *journal_new(const struct journal_options *options);
void journal_free(struct journal *j);

/* Before anything else: what the volume has of it. A new author begins. Writes nothing. */
enum err journal_load(struct journal *j, struct workspace *ws);
/* Instead, if the store is an incomplete copy, with any part of a journal or of two. */
void journal_load_nothing(struct journal *j);

/* An operation that somebody asks for here. `call` may be NULL. MOVED: not while something is
 * undone (LZ4). NOTSUP: such volumes do not have it. CONFLICT: the workspace is older than what was
 * committed since. UNSURE: the client has had the answer to a later call. LIMIT: LIVES_MOST. */
enum err journal_apply(struct journal *j, struct workspace *ws, const struct fs_op *op,
                       const struct update_call *call, struct fs_result *result);
/* Takes updates, as updates_pack made them; those that are known, or lack a cause, are passed
 * over. An empty one goes on with what was left. result->again: there is more to be done. */
enum err journal_take(struct journal *j, struct workspace *ws, struct bytes updates,
                      struct fs_result *result);
/* What somebody lacks who has that: `most` bytes, or one update. result->value; update_count: how
 * many. */
enum err journal_give(struct journal *j, struct workspace *ws, const struct past *has,
                      uint32_t most, struct fs_result *result);

/* Nodes of replicas. */
struct node_list {
    uint32_t count, nodes[GROUP_MAX];
};
bool node_list_has(const struct node_list *list, uint32_t node);
void put_node_list(struct cursor *c, const struct node_list *list);
struct node_list get_node_list(struct cursor *c);

/* Everybody but the absent has all up to this time, and has said so in something that is here; and
 * so many decisions have taken effect there. Some updates are forgotten. result->again: there are
 * more. */
struct journal_floor {
    uint64_t time, committed;
    enum { AMONG_ALL, AMONG_MAJORITY, AMONG_MINORITY } among;
    struct node_list absent, present; /* present: they exchange updates with this one */
    uint64_t absent_time;             /* the latest that the absent have told of */
    uint64_t given_time; /* of the last snapshot that was offered for a state transfer */
};
enum err journal_trim(struct journal *j, struct workspace *ws, const struct journal_floor *floor,
                      struct fs_result *result);
/* What was written last is committed. */
void journal_committed(struct journal *j);

/* What this replica has, as of the last commit. */
const struct past *journal_past(const struct journal *j);
uint64_t journal_time(const struct journal *j);     /* nothing earlier will be made here */
uint64_t journal_numbered(const struct journal *j); /* LZ7: so many decisions have taken effect */
/* The update at a place, from 0, of those that are kept, and by which decision it has that; 0: it
 * may get another. False: there are not so many. */
struct journal_place {
    struct stamp id;
    uint64_t number;
};
bool journal_at(const struct journal *j, uint32_t place, struct journal_place *out);
uint32_t journal_tentative(const struct journal *j); /* so many have no final place */
bool journal_is_settled(const struct journal *j);    /* nothing is undone */
/* How many of those that are kept does somebody with this past lack? Of one node's, or (0) of
 * all. */
uint32_t journal_lacks(const struct journal *j, const struct past *past, uint32_t node);
/* Are all that it lacks this node's or decisions, with at most `most` *bytes together? */
bool journal_lacks_only_own(const struct journal *j, const struct past *past, uint64_t most,
                            uint64_t *bytes);
/* Does one that is kept change this inode? */
bool journal_touches(const struct journal *j, uint64_t ino);

/* --- decisions: LZ8 --- */

#define DECISION_AUTHOR 1u /* of node 0, which there is not */

/* In which order a change is to be with regard to others. */
enum journal_level {
    LEVEL_CAUSAL,    /* behind what its author had seen */
    LEVEL_FORCED,    /* likewise, and in one order with all other decisions */
    LEVEL_IMMEDIATE, /* and in one order with everything */
};
/* An operation that makes, moves or removes a name may ask for it by one of these flags. */
#define FS_NAME_FORCED    (UINT32_C(1) << 30)
#define FS_NAME_IMMEDIATE (UINT32_C(1) << 31)
/* The next change of this level, or a lesser one, is not made, but becomes what this replica
 * proposes; `time`: of an immediate one. CAUSAL: none does. */
void journal_turn(struct journal *j, enum journal_level level, uint64_t time);
/* What it became; empty: there was none yet. It is there until the next turn. */
struct bytes journal_proposal(const struct journal *j);
/* journal_apply has answered BUSY: its change has to be decided first, on this level. CAUSAL: it
 * was something else. */
enum journal_level journal_waits(const struct journal *j);
/* LZ7: a decision without a change, which gives all that is here its final place; in the arena. */
struct bytes journal_order(const struct journal *j, struct arena *arena);
uint64_t journal_decided(const struct journal *j); /* the time of the last decision that is here */
/* Nothing is made here with this time or an earlier one. */
void journal_stop_before(struct journal *j, uint64_t time);
/* Nothing of this time or a later one is taken from others, unless it is 0. */
void journal_take_before(struct journal *j, uint64_t time);
uint32_t journal_author(const struct journal *j);         /* this life of the replica */
void journal_share(struct journal *j, uint32_t replicas); /* the volume has so many now */
/* The nodes whose replicas a floor waits for: DU3 of discarded.h. */
void journal_set_members(struct journal *j, const struct node_list *members);
/* So many more lives of this replica may change something. */
uint32_t journal_lives_left(const struct journal *j);
bool journal_may_author(const struct journal *j); /* this one may, as the plan has it */

struct journal_status {
    uint32_t updates;                 /* that are kept */
    uint64_t made, taken;             /* since the start: here; from others */
    uint64_t undone;                  /* that had to take effect anew */
    uint64_t refused;                 /* OM1, OM2 of omitted.h; DU3 of discarded.h; LZ8 */
    uint64_t rivals;                  /* of those: decisions for a place that has one here */
    uint64_t fates[APART_FATE_COUNT]; /* of what took effect */
};
void journal_status(const struct journal *j, struct journal_status *out);
/* About the size of the kept updates and their undo data. It looks at each. */
uint64_t journal_bytes(const struct journal *j);
void journal_check(const struct journal *j); /* invariants; slow */

/* Objects of its replica manager have this `ino`, and kind ORPHAN. */
#define JOURNAL_OWN (UINT64_C(3) << 62 | 63)
/* Does the object belong to the journal, or its replica manager? */
bool journal_is_key(const struct object_key *key);

#endif
