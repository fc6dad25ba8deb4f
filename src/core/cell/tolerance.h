/* SPDX-License-Identifier: MIT
 *
 * tolerance.h: how many more node failures a volume survives, and what limits that number.
 *
 * A volume survives a set of failures if it then reads all its data and takes writes, within its
 * failover time and without a repair. A node fails with its replica, its chunks and its member of
 * the registry. For each thing that the volume needs there is a *cut*: the fewest nodes whose
 * failure takes it away.
 *
 * Invariants
 *   TO1  The volume survives the failure of any `failures` nodes. What is in doubt does not count,
 *        so the number may be too low. One exception: lag below TOLERANCE_LAG_MS is ignored,
 *        although a witness may then be ahead of the surviving replica.
 *   TO2  failures <= designed, which is the same computation with everything in order.
 *   TO3  If failures < designed, the cause is a fault; otherwise it is part of the design.
 *   TO4  A volume that survives a failure needs no single node.
 */
#ifndef PACTFS_CELL_TOLERANCE_H
#define PACTFS_CELL_TOLERANCE_H

#include "core/cell/health_facts.h"

#define TOLERANCE_LAG_MS 1000u

enum tolerance_cause {
    /* the design */
    CAUSE_CONTRACT,
    CAUSE_REGISTRY_SIZE,
    /* faults */
    CAUSE_UNAVAILABLE,
    CAUSE_TOO_FEW_NODES,
    CAUSE_AWAY,
    CAUSE_REPAIR,
    CAUSE_FAULTY,
    CAUSE_SPACE,
    CAUSE_LAG,
    CAUSE_LINK,
    CAUSE_MOVE,
    CAUSE_CHUNKS,
    CAUSE_REGISTRY,
    CAUSES
};

struct tolerance {
    uint32_t failures, designed;
    enum tolerance_cause cause;
    char text[192];          /* the cause: "the replica on n2 lags by at least 12 s" */
    char designed_text[192]; /* what limits `designed`, if it is not the contract; or "" */
};

/* The facts have a contract. */
struct tolerance tolerance_of(const struct health_facts *facts);
/* May the volume stop if this node does? One that has stopped needs every replica's node. */
bool tolerance_needs(const struct health_facts *facts, uint32_t node);
/* For JSON: "lag". Static. */
const char *tolerance_cause_name(enum tolerance_cause cause);

/* The same for the registry alone, which survives while a majority of its members works. */
struct tolerance tolerance_of_registry(const struct registry_facts *registry);
bool tolerance_registry_needs(const struct registry_facts *registry, uint32_t node);
uint32_t tolerance_working_members(const struct registry_facts *registry);

#endif
