/* SPDX-License-Identifier: MIT
 *
 * votes.h: who has how many votes, and what votes decide. Rules only: the replica managers follow
 * them, and tests/model tries every order of events of a small world on them.
 *
 * Definitions
 *   votes    each replica has some; V: all of them together
 *   W, R     so many take a change / so many are asked before a read is answered
 *   E        so many make a replica the coordinator: R, and more than half
 *   tip      how far a log goes: the view in which its last record was made, and that record. Of
 *            two logs, the one with the greater tip has all that is committed in the other
 *   promise  not to take anything of an earlier view, nor to vote for another in this one
 *
 * Law
 *   VB1  R + W > V and 2 W > V: those who take a change, those who are asked, and those who choose
 *       have one in common.
 *   VB2  A promise is on the disk before anybody hears of it. Promises only grow.
 */
#ifndef PACTFS_REPLICA_VOTING_VOTES_H
#define PACTFS_REPLICA_VOTING_VOTES_H

#include "core/base/stamp.h"
#include "core/membership/view.h"

#define VOTES_MAX 15u /* of one replica */

struct seat {
    uint32_t node;
    uint32_t votes; /* 0 to VOTES_MAX */
    bool witness;   /* it keeps how far the log goes, and nothing of it */
    uint64_t life;  /* of its store: one that has lost its disk is another replica */
};

/* Who votes. */
struct seats {
    uint32_t count;
    struct seat of[GROUP_MAX]; /* ascending by node */
    uint32_t write;            /* W */
    uint32_t read;             /* R */
};

uint32_t seats_votes(const struct seats *seats); /* V */
uint32_t seats_elect(const struct seats *seats); /* E */
uint32_t seats_hold(const struct seats *seats);  /* so many keep others from being elected */
static inline uint32_t seats_write(const struct seats *seats)
{
    return seats->write;
}
static inline uint32_t seats_read(const struct seats *seats)
{
    return seats->read;
}
/* NULL: it has none. */
const struct seat *seats_find(const struct seats *seats, uint32_t node);
/* VB1; and somebody has data. */
bool seats_sound(const struct seats *seats);

/* The greatest value that replicas with `need` votes have reached, or 0. held[i] is of seat i. */
uint64_t seats_reach(const struct seats *seats, const uint64_t held[GROUP_MAX], uint32_t need);

struct tip {
    uint64_t view;
    struct stamp last;
};

int tip_compare(struct tip a, struct tip b);

struct promise {
    uint64_t view;
    uint32_t voted; /* for whom; 0: nobody yet */
};

/* Is the vote of this view still to be had, or given to this candidate already? Then it is. */
bool promise_vote(struct promise *promise, uint64_t view, uint32_t candidate);
/* May something of this view be taken? Then nothing of an earlier one is any more. */
bool promise_follow(struct promise *promise, uint64_t view);

#endif
