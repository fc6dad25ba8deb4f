/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of `replicate = byzantine` share.
 *
 *   byzantine.c  the face of the replica manager; its clock, its end
 *   pool.c       requests that wait for their turn; reads that are answered at once
 *   agree.c      which batch is next: propose, prepare, commit; another round, with another leader
 *   hear.c       what the others say of that
 *   progress.c   timeouts and retransmissions on slow links
 *   keep.c       what has to be on the disk before it is said
 *   carry.c      the batch that was decided is carried out; locks.c: so are locks on files
 *   lessor.c     the read leases of clients; write_leases.c: their write leases, and bundles
 *   pinned.c     the states that backups read; timelines.c: the history that they are on
 *   amended.c    the newest charter, and so the keys that are revoked
 *   copy.c       a replica that lacks too much copies the volume from others; heal.c: one looks
 *                whether it has what they have; give.c: these
 *
 * Definitions
 *   height   of a batch in the order: the first is 1. `head` says how far this replica is
 *   leader   who proposes in a round: whoever proposed the batch before, and in each further round
 *            of a height the next member
 *   sheet    the bytes of a batch
 *   quorum   2f + 1 members: any two share one that is not faulty
 *
 * Law
 *   BA1  In each round of a height a replica supports one proposal at most; in none that it has
 *        left, be that by dying. What it has said is on its disk before it is said, where the rest
 *        does not follow from that (keep.c).
 *   BA2  Of what a quorum has prepared in one round, nothing else is proposed in a later one: a new
 *        leader shows what a quorum says that it has prepared, and proposes the last of that.
 *   BA3  So whatever correct replicas decide at one height is the same. Each carries it out in the
 *        same state, at the same time, with the same numbers and stamps, and has the same volume.
 *   BA4  An answer is in the volume together with its change; a request is carried out once.
 *   BA5  What the machine says of itself (no space, no memory, a disk error) is never an answer.
 *   BA6  A leader that does not put in order what clients ask for is left by all others.
 *   BA7  A replica that has lost its store never takes the volume for new. It neither votes nor
 *        answers clients while 2f others began empty too.
 *
 * Sources: Castro and Liskov, "Practical Byzantine fault tolerance" (1999); Buchman, Kwon and
 * Milosevic, "The latest gossip on BFT consensus" (2018), for rounds within a height.
 */
#ifndef PACTFS_BYZANTINE_PRIVATE_H
#define PACTFS_BYZANTINE_PRIVATE_H

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"
#include "core/replica/pbft/amended.h"
#include "core/replica/pbft/batch.h"
#include "core/replica/pbft/byzantine.h"
#include "core/replica/pbft/copying.h"
#include "core/replica/pbft/keep.h"
#include "core/replica/pbft/lessor.h"
#include "core/replica/pbft/locks.h"
#include "core/replica/pbft/pinned.h"
#include "core/replica/pbft/pool.h"
#include "core/replica/pbft/progress.h"
#include "core/replica/pbft/timelines.h"
#include "core/replica/pbft/write_leases.h"

#define PAST_ITEMS 256u /* batches that others may lack, kept in memory */
#define PAST_BYTES (32u << 20)

/* How far the volume is; an object of it, changed together with all else. */
struct head {
    uint64_t height; /* batches carried out */
    uint32_t done;   /* items of the next one, likewise */
    uint64_t number; /* of items carried out ever; gives inodes theirs */
    int64_t time;    /* of the last batch */
    uint32_t proposer;
    uint8_t chain[SIGN_DIGEST]; /* of everything that was ever written */
};
#define HEAD_KEY     ((struct object_key){OBJECT_ORPHAN, 3, 0})
#define ANSWER_INO   3u /* sub: session and slot */
#define LIAR_INO     4u /* sub: place in the charter */
#define ANCESTRY_KEY ((struct object_key){OBJECT_ORPHAN, LIAR_INO, UINT32_MAX}) /* no place */
/* 5: locks.c; 6: write_leases.h */

/* What a member has said last. */
struct heard {
    struct vote votes[VOTE_KINDS]; /* kind 0: none */
    struct sheet *proposed;        /* with the PROPOSE */
    struct certificate changes;    /* why it may propose in a later round; and what was prepared, */
    struct certificate prepared;
    struct vote refused;   /* and the last that this replica did not support */
    struct sheet *carried; /* with the CHANGE: what it has prepared, */
    struct certificate proof;
    bool is_short;          /* its disk is full, it says */
    uint32_t version;       /* of the wire; 0: unknown */
    uint64_t height, at_ns; /* how far it says that it is; when it was last heard of */
    uint64_t first;         /* how far it was when it was first heard of */
    uint64_t gone_at;       /* the height of which it has the batch no more */
};

/* A batch that was decided. */
struct past {
    uint64_t height;
    struct sheet *sheet;
    struct certificate commits;
};

/* carry.c: the batch that is being carried out. */
struct carrying {
    struct request request; /* comes first */
    struct sheet *sheet;    /* NULL: none is */
    struct certificate commits;
    struct batch batch;
    uint32_t at; /* which item */
    struct arena arena;
    struct message asked;   /* the request of the item */
    struct lease_use use;   /* likewise */
    struct head next;       /* as it is when the item is done */
    struct env_timer again; /* when the machine lacked something */
    bool denied;            /* the item: disks are full */
    bool tidying;           /* behind the items, inodes go that have no name */
    uint32_t tidied;
    uint64_t orphan;
};

struct reading;
struct holdings;
struct copying;
struct giving;

struct byzantine {
    struct replica_manager face; /* comes first */
    struct rm_options options;
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct timing timing;
    struct charter charter;
    struct amended amended;
    struct voters voters;
    uint8_t volume[16];
    uint32_t self; /* place in the charter */
    uint64_t size; /* of the contract, in bytes; 0: none. See room.c */
    uint64_t started_wall_ns;
    struct arena arena;

    struct head head;
    uint32_t liars; /* bits: the volume has proofs that these members lie */
    struct heard heard[GROUP_MAX];
    uint64_t wanted_ns, nudged_ns; /* it last asked for what it lacks; was asked for a batch */
    uint32_t wanted_of;            /* whom it asked */
    /* Of the height behind head.height: */
    uint32_t round;
    uint32_t support;        /* the round in which it has supported a proposal, and 1 */
    uint32_t committed;      /* in which it has said COMMIT, and 1 */
    uint32_t changed;        /* to which it has said CHANGE */
    struct wait_start since; /* when the round began */
    uint64_t fresh_from;    /* up to this height it says nothing: it has lost what it said before */
    uint64_t copied_to;     /* since then the volume was copied, of the height before this one */
    bool forgot;            /* it has lost that, and did not speak since */
    uint64_t shy_height;    /* there it may have spoken in the first round before it died; or 0 */
    uint64_t own_timeline;  /* of the last batch that it has made to begin one; or 0 */
    bool tidies;            /* some inodes without a name are due */
    bool nudged;            /* a batch is wanted, be there nothing in it: copy.c, BC3 */
    struct kept kept, last; /* last: what was decided last */
    struct keeping keeping;
    struct progress progress;
    struct carrying carrying;
    struct past past[PAST_ITEMS]; /* by height */
    uint64_t past_bytes, past_from;

    struct item *pool, **pool_end;
    uint32_t pool_count;
    size_t pool_bytes;
    struct pass passes[PASSES];
    struct reader readers[PASSES];
    uint32_t next_pass, next_reader;
    struct lessor lessor;
    struct write_leases write_leases;
    struct holdings *holdings; /* locks; NULL: to be made from the volume */
    struct reading *readings, *free_readings;
    uint32_t reading_count;
    uint64_t called_ns; /* when a client last asked for something; 0: never */

    struct copying *copying; /* NULL: the volume is as it was at head.height */
    struct copying *healing; /* it is compared with the others */
    struct rm_scrub *scrub;  /* under way */
    uint64_t replaced;       /* objects that the others had otherwise, */
    uint32_t mended_from;    /* and from whom the last came */
    struct giving *giving;
    uint64_t scrub_paid_ns; /* BF2 of form.c: until then the scrubs' slices are paid for */
    struct pinned pinned[PINNED_MOST];
    bool looking;                   /* agree_look is under way */
    bool look_more;                 /* and has to look once more */
    bool was_short;                 /* when it last said how it is */
    bool broken, ending, was_empty; /* was_empty: when it started, its store was new */
    bool told_used;                 /* options.used has run */
    uint64_t began_ns;              /* when it started */
    struct env_timer tick, end;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
    uint64_t requests, repeated, refused, ignored, rounds;
};

static inline uint64_t now_ns(const struct byzantine *b)
{
    return b->env->ops->mono_ns(b->env);
}

static inline uint64_t height_next(const struct byzantine *b)
{
    return b->head.height + 1;
}

#define FORGETFUL UINT64_MAX /* fresh_from: the disk is new, and the others were not heard yet */
/* It has forgotten what it said at the next height, and says nothing there. */
static inline bool is_silent(const struct byzantine *b)
{
    return height_next(b) <= b->fresh_from;
}

/* BA7 */
static inline bool is_wiped(const struct byzantine *b)
{
    return b->options.was_used && b->fresh_from == FORGETFUL;
}

/* --- byzantine.c --- */

__attribute__((format(printf, 2, 3))) void tell_node(const struct byzantine *b, const char *format,
                                                     ...);
struct message statement_new(const struct byzantine *b, enum message_kind kind);
void say_to(struct byzantine *b, uint32_t member, const struct message *m, struct bytes payload);
void say_all(struct byzantine *b, const struct message *m, struct bytes payload);
void give_up(struct byzantine *b, enum err err); /* the store failed */
void look_for_end(struct byzantine *b);

/* --- agree.c --- */

uint32_t leader_of(const struct byzantine *b, uint32_t round); /* of the next height */
/* Something has changed: does what follows from it. */
void agree_look(struct byzantine *b);
void agree_begin(struct byzantine *b);  /* the next height */
void agree_repeat(struct byzantine *b); /* what may have been lost */
void agree_tick(struct byzantine *b);
void enter_round(struct byzantine *b, uint32_t round);

/* --- hear.c --- */

void hear_proposal(struct byzantine *b, uint32_t from, const struct message *m);
void hear_vote(struct byzantine *b, const struct message *m);
void hear_change(struct byzantine *b, const struct message *m);
void hear_decided(struct byzantine *b, const struct message *m);
void hear_want(struct byzantine *b, uint32_t from, const struct message *m);
/* Asks for what this replica lacks, at most now and then. */
void want_more(struct byzantine *b, uint32_t member);
void say_how_it_is(struct byzantine *b); /* to one of the others; when it matters, to all */
struct sheet *sheet_find(struct byzantine *b, const uint8_t digest[SIGN_DIGEST]);
void note_vote(struct byzantine *b, const struct vote *vote);
void heard_free(struct byzantine *b);

/* --- carry.c --- */

void carry_out(struct byzantine *b, struct sheet *sheet, const struct certificate *commits);
enum err head_load(struct byzantine *b);
void liars_load(struct byzantine *b);
/* The volume has a proof there, and not against a replica that was replaced since. */
bool proof_stands(const struct byzantine *b, const struct object_version *proof);
enum err head_found(struct byzantine *b); /* an empty store becomes an empty volume */
void decided_add(struct byzantine *b, uint64_t height, struct sheet *sheet,
                 const struct certificate *commits);
const struct past *decided_find(const struct byzantine *b, uint64_t height);
void carry_free(struct byzantine *b, bool died);

uint64_t orphan_due(struct byzantine *b, int64_t time); /* one to be reclaimed; 0: none is */
/* Answers letter_lists_orphans. The result is in the arena. */
void orphans_list(struct byzantine *b, struct request *request, struct arena *arena);
void remember(struct byzantine *b); /* byzantine.c: the volume is there; it goes on */

#endif
