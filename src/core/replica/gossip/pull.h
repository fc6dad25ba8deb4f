/* SPDX-License-Identifier: MIT
 *
 * pull.h: each update crosses a slow link once. A replica pushes only a few small updates of its
 * own. It offers all others, and the receiver chooses from whom it pulls them.
 *
 * Definitions
 *   offer   "I have updates that you lack"; it stands until a pull finds none
 *   pull    a numbered request for one message of updates, with the receiver's vector clock
 *   cost    of a peer: the time that PULL_SAMPLE bytes from it have taken
 *   far     a peer whose cost is high, or unknown; the others are near
 *
 * Invariants
 *   LP1  A replica has at most one pull from near peers under way, and one from far ones. It ends
 *        when its updates are in the vector clock that the next pull carries.
 *   LP2  Each pull is answered once. It is given up only when no data has come for a while.
 *   LP3  Replicas that are near each other leave a far peer to the one with the lowest number, for
 *        as long as that pulls from afar, and get the updates from it.
 *   LP4  A large answer from a peer of unknown cost is only a sample, so LP3 applies in time.
 *   LP5  Every offer is taken up in the end, whatever other peers offer.
 *   LP6  Updates of others are offered only after a round, in which their author usually sends
 *        them; but at once if they came from afar, or the peer has lagged for long.
 *
 * Replicas with an orderer push everything.
 *
 * Source: Leitao, Pereira and Rodrigues, "Epidemic broadcast trees" (2007), for lazy push.
 */
#ifndef PACTFS_REPLICA_GOSSIP_PULL_H
#define PACTFS_REPLICA_GOSSIP_PULL_H

#include "core/env/transfer.h"
#include "core/wire/message.h"

#define PULL_SAMPLE (32u << 10)

struct lazy;
struct neighbour;

/* This replica as the sender. All zero at first. */
struct pull_giving {
    bool offered;
    bool wants_sample;
    uint64_t asked, answered; /* numbers of pulls */
    uint64_t pushed_until_ns; /* the pushes so far have used the allowance up to this time */
    struct push {
        uint64_t sent_ns, time; /* of its latest update */
    } push;                     /* the last, until it is acknowledged */
    uint64_t lacks_ns;          /* LP6: since when it has lacked updates; 0: it does not */
    uint64_t level_ns;          /* likewise: when it last said that it has all */
};

/* This replica as the receiver. All zero at first. */
struct pull_taking {
    uint64_t offer_ns; /* since when its offer has waited; 0: there is none */
    uint64_t again_ns; /* a pull has failed: no other before */
    uint64_t cost_ns;  /* 0: unknown */
    bool is_near;
    uint32_t timeouts;     /* since its last prompt answer */
    uint64_t pulls_far_ns; /* when it last said that it pulls from afar; 0: never */
};

enum pull_stage {
    PULL_NONE,
    PULL_ASKED,
    PULL_ARRIVED, /* `updates` wait until the replica can take them */
    PULL_TAKING,
    PULL_SYNCING, /* up to `stamp` */
};

struct pull {
    enum pull_stage stage;
    uint32_t node;
    uint64_t number;
    uint64_t began_ns, moved_ns;
    struct transfer transfer;
    struct bytes updates; /* malloc'ed */
    struct stamp stamp;
};

enum { PULL_NEAR, PULL_FAR, PULL_LANES };

struct pulls {
    struct pull lanes[PULL_LANES];
    uint64_t count;
    uint64_t pulled_far_ns; /* LP6: when it last took updates from afar */
};

/* --- the sender --- */

/* It lacks updates and may be told. True: they are to be pushed; else they have been offered. */
bool pull_pushes(struct lazy *l, struct neighbour *to);
static inline bool pull_is_asked(const struct pull_giving *giving)
{
    return giving->asked != giving->answered;
}
/* `m` is about to answer the pull with `updates`, which may be none. Returns what to send. */
struct bytes pull_answer(struct neighbour *to, uint64_t number, struct bytes updates,
                         struct message *m);

/* --- both: the fields of HAVE --- */

void pull_describe(const struct lazy *l, const struct neighbour *to, struct message *m);
void pull_heard(struct lazy *l, struct neighbour *from, const struct message *m);

/* --- the receiver --- */

/* False: these UPDATES answer no pull that is under way. */
bool pull_answered(struct lazy *l, struct neighbour *from, const struct message *m);
/* work_take has ended. */
void pull_taken(struct lazy *l, enum err err);
void pull_lost(struct lazy *l, uint32_t node); /* the connection to it */
/* Does what is due; may be called at any time. */
void pull_go_on(struct lazy *l);
/* Once in each round. */
void pull_repeat(struct lazy *l);
void pull_free(struct lazy *l);

#endif
