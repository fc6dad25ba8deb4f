/* SPDX-License-Identifier: MIT
 *
 * judge.h: when two sides of a cut meet: which transactions fit into one order with everything that
 * the other side has done, and which are undone.
 *
 * Words
 *   deed      a change that somebody made: a transaction, or a single operation
 *   past      what its author had then. Two deeds of which neither is in the other's past are of
 *             two sides
 *   version   of something that deeds write: one for each, in the order of their ids
 *   precedes  a deed comes before another in every order that explains what both have read
 *
 * Law
 *   OJ1  A deed precedes those that wrote a later version of something that it wrote, those that
 *        have it in their past and read or wrote what it wrote, or wrote what it read; and, when it
 *        is a transaction, those that wrote a later version of something than it has read.
 *   OJ2  Of the deeds that stay none precedes itself, by way of whichever others. So there is an
 *        order in which each transaction finds what it has read.
 *   OJ3  A transaction is undone when it would break that together with earlier ones that stay; so
 *        it is the later one that goes.
 *   OJ4  It is undone, too, when it has read what somebody wrote who is undone, or would have read
 *        what somebody wrote who was undone for its author and stays after all. Of those that its
 *        author had forgotten (the floor of its past) the verdicts were the last ones.
 *   OJ5  The verdicts follow from the deeds alone: whoever knows the same decides alike.
 *   OJ6  It is undone, too, when it has read a version, and its author lacked one before that: what
 *        is written often adds to what was there, as a line at the end of a file.
 *
 * A single operation is never undone: what it meets is settled by the rules of reconcile/replay.h,
 * by which nothing is lost.
 *
 * Sources: Davidson, "Optimism and consistency in partitioned distributed database systems" (1984),
 * for the graph, and for undoing the readers; Adya, "Weak consistency" (1999), for its edges.
 */
#ifndef PACTFS_REPLICA_OPTIMIST_JUDGE_H
#define PACTFS_REPLICA_OPTIMIST_JUDGE_H

#include "core/base/past.h"

struct deed {
    struct stamp id;
    struct past past; /* the deed itself is not in it */
    bool transaction;
    uint32_t read_count, write_count;
    /* Names of what it has read, or written: any numbers, each once. Of a single operation nobody
     * asks what it has read. */
    const uint64_t *reads, *writes;
    uint32_t undone_count; /* OJ4: these were undone for its author, and wrote what it has read */
    const struct stamp *undone; /* in order */
    bool goes;                  /* out: it is undone */
};

/* In the order of their ids. */
void judge(struct deed *const *deeds, uint32_t count);

#endif
