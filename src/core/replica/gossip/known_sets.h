/* SPDX-License-Identifier: MIT
 *
 * known_sets.h: a cache of the set (AP10 of reconcile/replay.h) to which each directory belongs, so
 * that a change in a deep tree does not read all of its ancestors.
 *
 * Invariants
 *   KSC1  An entry holds for the committed volume: each commit drops those that it may change.
 *   KSC2  Its size is fixed, and forgetting an entry changes no result.
 */
#ifndef PACTFS_REPLICA_GOSSIP_KNOWN_SETS_H
#define PACTFS_REPLICA_GOSSIP_KNOWN_SETS_H

#include "core/fs/fs.h"

#define SET_MARK_NAME "user.pactfs.together"
#define SET_GIT_NAME  ".git"

/* The uppermost set at or above a directory. */
struct set_above {
    uint64_t ino, parent; /* ino 0: there is none */
    enum set_reason {
        SET_BY_NAME,     /* SET_GIT_NAME */
        SET_BY_CONTENTS, /* SET_MARK_NAME, or the names of a repository */
        SET_BY_TRACE,    /* only for removals: it was a set when it was last changed */
    } reason;
};

struct set_question {
    uint64_t dir;
    bool removes;
};

/* All zero: it is empty, and takes no memory. */
struct known_sets {
    struct known_set *entries;
    bool rests_on_traces;
};

/* False: it is not known, and *out is unchanged. */
bool known_sets_get(const struct known_sets *known, struct set_question question,
                    struct set_above *out);
void known_sets_put(struct known_sets *known, struct set_question question, struct set_above set);
/* KSC1: what `ws` has written is about to be committed. */
void known_sets_note(struct known_sets *known, struct workspace *ws,
                     const struct fs_volume *volume);
void known_sets_clear(struct known_sets *known);

#endif
