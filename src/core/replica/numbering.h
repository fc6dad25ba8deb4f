/* SPDX-License-Identifier: MIT
 *
 * numbering.h: the numbers that a primary gives to new inodes, or lends to sessions.
 *
 * It counts them at first. Sessions leave most of what they are lent unused, so the count reaches
 * DRAWN_INO after a thousand of them. From then on it draws places at random, and uses what is
 * free there.
 *
 *     2 .. DRAWN_INO             counted
 *     DRAWN_INO .. LENT_INO      drawn for the primary itself
 *     LENT_INO .. APART_INO      drawn for sessions
 *
 * Releases up to 0.3 counted on without an end, so their inodes can be anywhere. The inodes of a
 * transaction that an earlier primary prepared are not in the store yet: only the size of the
 * space, 2^40 places, keeps a draw off them.
 *
 * Invariants
 *   IN1  Every number is below APART_INO, so store_last_ino tells a successor where the count is.
 *   IN2  No number is that of an inode in the store, nor of a deleted one that it remembers.
 *   IN3  The numbers that a primary gives itself grow, until numbering_resume.
 */
#ifndef PACTFS_REPLICA_NUMBERING_H
#define PACTFS_REPLICA_NUMBERING_H

#include "core/store/store.h"

#define DRAWN_INO    (APART_INO / 2)
#define LENT_INO     (APART_INO / 4 * 3)
#define COUNTED_LOAN (UINT64_C(1) << 32)

struct ino_range {
    uint64_t from, to; /* from <= number < to */
};

struct numbering {
    struct env *env;
    struct store *store;
    uint64_t counted;     /* the next; from DRAWN_INO on, counting is over */
    struct ino_range own; /* drawn, and not yet given; from 0: nothing was drawn */
};

/* At first, and whenever others have committed to the store. */
void numbering_resume(struct numbering *numbering);
/* The count goes on from `ino` at least. */
void numbering_keep_off(struct numbering *numbering, uint64_t ino);
/* The first of `count` consecutive numbers, at most 64. */
uint64_t numbering_give(struct numbering *numbering, uint32_t count);
/* COUNTED_LOAN numbers, or 0 to `most` drawn ones. The caller keeps drawn loans apart. */
struct ino_range numbering_lend(struct numbering *numbering, uint64_t most);

#endif
