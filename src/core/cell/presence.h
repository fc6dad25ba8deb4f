/* SPDX-License-Identifier: MIT
 *
 * presence.h: which replicas of a volume are reachable, and which have votes or are witnesses.
 * Where replicas vote, or answer alone, one that is away stays in the view.
 *
 * Invariant
 *   PRS1  The successor of a witness is a witness, whichever command or failure replaces it. While
 *         the node that the contract names has no replica, another one has its role.
 */
#ifndef PACTFS_CORE_CELL_PRESENCE_H
#define PACTFS_CORE_CELL_PRESENCE_H

#include "core/cell/places.h"

/* What is known here of a volume's replicas. */
struct places_view {
    const struct cell_volume *volume;
    bool known;              /* a replica manager here says `status` */
    struct rm_status status; /* where replicas vote, `serves` and `writes` only with enough votes */
    uint32_t away, witnesses; /* bit i: view.members[i] */
    /* where replicas vote */
    uint32_t votes, votes_there, read, write; /* all; in reach; that a read, and a write need */
    uint32_t copies_there;
};

void places_look(struct plane *plane, const struct cell_volume *volume, struct places_view *out);
bool places_vote(const struct cell_volume *volume); /* do its replicas vote? */
/* Is what the replica here says of the others the latest? */
bool places_knows(const struct places_view *view);
bool places_there(const struct places_view *view, uint32_t node); /* in the view, and in reach */
/* Likewise, and it is not being repaired: a voter stays in the view meanwhile. */
bool places_is_current(const struct places_view *view, uint32_t node);
bool places_is_witness(const struct places_view *view, uint32_t node);
bool places_is_full(const struct places_view *view, uint32_t node);               /* its disk */
const struct rm_peer *places_peer(const struct places_view *view, uint32_t node); /* or NULL */

/* For the replica manager; returns how many. */
uint32_t places_of(struct plane *plane, const struct cell_volume *volume,
                   struct rm_place places[GROUP_MAX]);
/* PRS1 for placement, which counts replicas whatever their roles. `nodes` are those of `p`. */
void places_keep_roles(const struct catalog *catalog, const struct places_view *view,
                       struct placement *p, struct placement_node *nodes);
/* Does the contract say that this node's replica is the witness? */
bool places_witness_here(const struct catalog *catalog, const struct cell_volume *volume);
/* May the volume get the contract `after`, which names another witness? places_sound says whether
 * the cell has that node. */
enum err places_witness_may_move(struct plane *plane, const struct cell_volume *volume,
                                 const struct contract *after, struct store_error *why);

/* Has the replica here missed the heartbeats that it should get from that one? That may be a
 * member that stays in the view because the registry is unreachable. */
bool places_misses(const struct places_view *view, uint32_t node);

#endif
