/* SPDX-License-Identifier: MIT
 *
 * admit.h: whether the cell takes a volume, and where. A new volume and one that arrives from
 * another cell pass the same rules. Nothing is changed here.
 */
#ifndef PACTFS_NODE_CELL_ADMIT_H
#define PACTFS_NODE_CELL_ADMIT_H

#include "node/cell/cell_private.h"

struct applicant {
    const char *name;
    const uint8_t *uuid; /* the cell may still have a record of it from an earlier stay */
    const struct contract *contract;
    const struct placement_on *on;
    uint64_t bytes;          /* that it has already */
    bool needs_all_replicas; /* otherwise `least` suffice, and the others follow later */
};

/* The name, the number of volumes, the nodes that the contract names and their versions, racks,
 * cold storage, running nodes and their space. *replicas gets the nodes, the founder first. */
enum err admit_volume(struct cell *cell, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why);
/* The first two alone, again in the edit that writes the record. */
enum err admit_name(const struct cell *cell, const char *name, const uint8_t uuid[16],
                    struct store_error *why);

#define ADMIT_ROOM_LEAST (UINT64_C(64) << 20) /* free bytes on a node that gets a replica */

#endif
