/* SPDX-License-Identifier: MIT
 *
 * writeback.h: a registry that was rescued or restored lacks changes. A node whose copy has them
 * puts them back, in rounds of one transaction each. It is a three-way merge, in which the
 * timelines tell which side has changed a key since the fork.
 *
 * Each round rewrites the node's *note*, merged/N. That names the copy's position, the revisions of
 * the rounds, and the conflicts. So the notes tell which copy a key is from.
 *
 * Invariants
 *   WB1  A key is replaced or deleted only if the copy's history includes its present value. So the
 *        newest copy of a branch wins, in whatever order the nodes return.
 *   WB2  A key that both sides have changed stays as it is, and the note reports it.
 *   WB3  Views and node records are not replaced: their owners correct them.
 *   WB4  Every revocation returns, a node that has left either branch is gone, and next/node is the
 *        greater of both.
 *   WB5  Nothing is purged, and no purged volume returns. A volume that only the copy has purged is
 *        deleted, so it can still be restored.
 *   WB6  A volume or a node is removed only for a tombstone, and never because a copy lacks it.
 *        Members that Raft has let diverge can show two states at one position.
 */
#ifndef PACTFS_CORE_CELL_WRITEBACK_H
#define PACTFS_CORE_CELL_WRITEBACK_H

#include "core/cell/keys.h"
#include "core/cell/registry_rescue.h"
#include "core/cell/registry_timeline.h"

#define MERGED_KEYS "merged/"
#define LEFT_KEY    "left" /* and the number of a node that has left the cell; holds its name */

void registry_state_position(const struct registry_state *state, struct registry_position *out);
uint32_t registry_state_next_node(const struct registry_state *state);
bool registry_state_has_left(const struct registry_state *state, uint32_t node);

enum writeback_need {
    WRITEBACK_NEEDLESS, /* the registry lacks nothing of the copy, as far as is known */
    WRITEBACK_DUE,
    WRITEBACK_BEGUN, /* by this node, or by another on the copy's branch */
    WRITEBACK_DONE,  /* with this copy, or with a later one */
};

enum writeback_need writeback_need(const struct registry_state *copy,
                                   const struct registry_state *registry, uint32_t self);
/* Has a write-back ended whose copy included this position? */
bool writeback_covers(const struct registry_state *registry,
                      const struct registry_position *position);
/* The next round, in arena memory, with room for one more condition. `now_ns`: since 1970. */
struct registry_change writeback_round(const struct registry_state *copy,
                                       const struct registry_state *registry, uint32_t self,
                                       int64_t now_ns, struct arena *arena);
/* Was this registry ever rescued, or written back to? */
bool writeback_has_happened(const struct keys *registry);

#define NOTE_ROUNDS_MAX 512u /* earlier ones are forgotten, and their keys then count as WB2's */
#define NOTE_TEXT_MAX   400u

struct writeback_note {
    struct registry_position copy;
    uint64_t lost_from; /* writeback_compare.c */
    bool complete;
    uint32_t written, conflicts;
    char conflict_keys[NOTE_TEXT_MAX]; /* the first ones, for a person */
    uint32_t round_count;
    uint64_t rounds[NOTE_ROUNDS_MAX]; /* revisions; the last is that of the note's key */
};

/* False: the key is missing, or is no note. */
bool writeback_note_decode(const struct key_entry *entry, struct writeback_note *out);

#endif
