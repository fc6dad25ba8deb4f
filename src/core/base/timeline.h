/* SPDX-License-Identifier: MIT
 *
 * timeline.h: names the history of a volume or of the registry, so that no part guesses ancestry
 * from the order of two numbers (docs/internals/recovery.md).
 *
 * Definitions
 *   offset    a number that grows with each change: the time of a stamp, or a revision
 *   timeline  a stretch of history with one writer. Whatever may have discarded acknowledged
 *             changes begins a new one, with a random identifier
 *   fork      the last offset that a timeline shares with its parent
 *   ancestry  a timeline, its parent, and so on, as far as they are known
 *   position  a state: an offset, and the ancestry that led there
 *
 * Invariants
 *   TL1  A timeline and an offset name at most one state.
 *   TL2  In an ancestry, each timeline is the child of the next, and forks no earlier.
 *   TL3  Missing or forgotten timelines make a relation unknown, and never a wrong one.
 */
#ifndef PACTFS_BASE_TIMELINE_H
#define PACTFS_BASE_TIMELINE_H

#include "core/base/bytes.h"

#define ANCESTRY_MAX   64u
#define ANCESTRY_BYTES (1u + 16u * ANCESTRY_MAX + 8u) /* encoded, at most */

struct timeline {
    uint64_t id;     /* never 0 */
    uint64_t parent; /* 0: there is none, or it has no name */
    uint64_t fork;
};

/* Zeros are the empty ancestry, which is all that releases before 0.6 have stored. */
struct ancestry {
    uint32_t count;
    struct timeline timelines[ANCESTRY_MAX]; /* newest first */
};

struct timeline_position {
    const struct ancestry *ancestry; /* may also have timelines that fork at `offset` or later */
    uint64_t offset;
};

enum timeline_relation {
    TIMELINE_UNKNOWN,
    TIMELINE_EQUAL,
    TIMELINE_ANCESTOR,   /* the second position has all changes of the first, and more */
    TIMELINE_DESCENDANT, /* the reverse */
    TIMELINE_FORKED,     /* each has a change that the other lacks */
};

/* What `a` is to `b`. */
enum timeline_relation timeline_compare(struct timeline_position a, struct timeline_position b);
/* Of two positions that are TIMELINE_FORKED: the last offset that they share. */
uint64_t timeline_fork(struct timeline_position a, struct timeline_position b);
/* The timeline that wrote the position's last change; 0: it is not known. */
uint64_t timeline_of(struct timeline_position position);

/* Begins a timeline after the offset `fork`. It drops the timelines that have no change up to
 * there, and the oldest one if the ancestry is full. */
void ancestry_fork(struct ancestry *ancestry, uint64_t fork, uint64_t random);

struct bytes ancestry_encode(const struct ancestry *ancestry, uint8_t out[ANCESTRY_BYTES]);
/* False: *out is empty. A later release may append to the encoding. */
bool ancestry_decode(struct bytes bytes, struct ancestry *out);

#endif
