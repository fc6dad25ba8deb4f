/* SPDX-License-Identifier: MIT
 *
 * placement.h: which nodes have a copy of a volume. Pure: what is known of nodes and volume in, the
 * next step towards what the contract says out.
 *
 * Law
 *   P1  One step adds one replica, takes one away, or exchanges one that is lost for a spare; the
 *       next step is taken from what came of it.
 *   P2  A replica that is in the view is taken away only when as many others as the contract wants,
 *       on nodes that stay, are in the view.
 *   P3  The primary is never taken away: its part is handed over first.
 *   P4  A spare is a node that runs, stays, has room, and has no replica of the volume.
 *   P5  A volume whose copies shall be on certain nodes gets none elsewhere, also when too few of
 *       those are left; one that is elsewhere already goes as that of a node that leaves.
 *   P6  A node that the contract names has a replica, for as long as it stays, also while it is
 *       away.
 *   P7  The primary's part does not go to a witness.
 *   P8  Placement by labels keeps replicas on nodes that do not match, for as long as too few
 *       nodes do: a change of labels moves replicas, and never lowers their number.
 *   P9  Replicas go to different racks where spares allow it; of two in one rack, one moves.
 */
#ifndef PACTFS_CORE_GROUP_PLACEMENT_H
#define PACTFS_CORE_GROUP_PLACEMENT_H

#include "core/membership/view.h"

struct placement_node {
    uint32_t number;
    bool alive, leaving;
    uint64_t available; /* bytes of its disk */
    uint32_t replicas;  /* that it has, of all volumes */
    bool full;          /* it has as many as a node may have */
    bool named;         /* by the volume's contract */
    bool witness;       /* its replica of the volume has no data */
    uint64_t rack;      /* 0: it is its own failure domain */
};

enum placement_step { PLACEMENT_STAY, PLACEMENT_CHANGE, PLACEMENT_HAND_OVER };

struct placement {
    const struct placement_node *nodes;
    uint32_t node_count;
    uint32_t wanted;              /* replicas, by the contract */
    uint64_t room;                /* bytes that a new replica needs */
    struct view view;             /* the current one */
    uint32_t lost;                /* bit i: replicas[i] has been out of the view for too long */
    uint32_t count;               /* of replicas */
    uint32_t replicas[GROUP_MAX]; /* in: now; out, PLACEMENT_CHANGE: next */
    uint32_t to;                  /* out, PLACEMENT_HAND_OVER: who shall be primary */
};

/* Where the copies of a volume shall be, as who made it asked; `count` 0: anywhere. */
struct placement_on {
    uint32_t count, nodes[GROUP_MAX];
};

bool placement_allows(const struct placement_on *on, uint32_t node);
/* P5: makes of `nodes` those of this volume, and returns how many copies there shall be of `wanted`
 * that its contract says. */
uint32_t placement_keep(const struct placement_on *on, struct placement_node *nodes, uint32_t count,
                        uint32_t wanted);
/* P8: replaces `on` by the nodes for a volume that is placed by labels, in the order of numbers.
 * matches[i] is about placement->nodes[i]; nodes that the contract names always count. Of more than
 * GROUP_MAX, those with a replica come first, then running ones, then those that are in `on`. */
void placement_select(const struct placement *placement, const bool *matches,
                      struct placement_on *on);
/* How many of `wanted` copies have no node that could ever hold them. `nodes` are the volume's. */
uint32_t placement_missing(const struct placement_node *nodes, uint32_t count, uint32_t wanted);

/* A spare in a rack without a replica; of those the one with the fewest replicas, with most space,
 * with the least number. 0: there is none. */
uint32_t placement_spare(const struct placement *placement);

/* Fills `replicas` with up to `wanted` nodes for a new volume, those that are named first. */
void placement_begin(struct placement *placement);

enum placement_step placement_next(struct placement *placement);

#endif
