/* SPDX-License-Identifier: MIT
 *
 * admit.h: whether the cell takes a volume, and where. A new volume and one that arrives from
 * another cell pass the same rules. Nothing is changed here.
 */
#ifndef PACTFS_CORE_CELL_ADMIT_H
#define PACTFS_CORE_CELL_ADMIT_H

#include "core/cell/places.h"

#define ADMIT_ROOM_LEAST (UINT64_C(64) << 20) /* free bytes on a node that gets a replica */
#define ADMIT_WAIT_NS    (10000 * CELL_MS)    /* within this time a machine that has joined runs */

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
enum err admit_volume(struct plane *plane, const struct applicant *applicant,
                      struct placement_on *replicas, struct store_error *why);
/* OK; or, with a sentence: `on` has too few nodes for the contract's erasure code, or there is no
 * such S3 store. */
enum err admit_cold(struct plane *plane, const struct contract *contract,
                    const struct placement_on *on, struct store_error *why);
/* Is a node about to come that a new volume should wait for? */
bool admit_should_wait(const struct plane *plane, const struct contract *contract,
                       bool names_nodes);

#endif
