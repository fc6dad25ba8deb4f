/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the orderer share.
 *
 *   orderer.c  who orders, and what is answered
 *   reclaim.c  inodes without a name, at replicas that follow
 *   undone.c   how many transactions were undone
 */
#ifndef PACTFS_REPLICA_OPTIMIST_PRIVATE_H
#define PACTFS_REPLICA_OPTIMIST_PRIVATE_H

#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/optimistic/orderer.h"

/* Another replica, as this one knows it. */
struct companion {
    uint32_t node;
    uint64_t heard;   /* last; 0: never, or it has left */
    uint64_t clock;   /* what its clock was then */
    uint64_t agreed;  /* OR2: what it follows this replica on was said here then; 0: it does not */
    uint32_t follows; /* whom; 0: nobody */
    bool reigns;
    bool gone;        /* nobody waits for it */
    bool joined;      /* it has all that was answered, and each answer waits for it */
    struct past past; /* what it had when it was heard */
    struct stamp room[PAST_MOST];
};

/* What is in the store at a stamp. */
struct extent {
    struct stamp stamp;
    struct past past;
    struct stamp room[PAST_MOST];
};

#define RECLAIM_MOST 64u

struct reclaiming {
    struct request request;
    bool busy;
    uint64_t next;
    uint32_t count, at;
    uint64_t inos[RECLAIM_MOST];
};

#define UNDONE_MOST 1000u /* more are not counted */

struct undone {
    uint32_t count;
    struct stamp at; /* as of this commit */
    uint64_t next_ns;
    bool known;
};

struct orderer {
    struct lazy *l;
    struct companion companions[GROUP_MAX];
    uint32_t count;
    uint32_t follows; /* this replica itself, another, or nobody yet */
    bool reigns;
    uint64_t awake;   /* since then it has looked without a break */
    uint64_t looked;  /* last */
    uint64_t claimed; /* since then it wants to order */
    uint64_t next_beat;
    bool leaves;
    struct extent answered, awaited; /* what all who have joined have, and what they shall have */
    bool awaits;
    struct reclaiming reclaiming;
    struct undone undone;
};

void reclaim_tick(struct orderer *o);
void undone_tick(struct orderer *o);

#endif
