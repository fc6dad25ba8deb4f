/* SPDX-License-Identifier: MIT
 *
 * features.h: which peers this build works with, and what those of the previous release lack. Ask
 * the table with the peer's version, which is in the prefix of each of its messages and in its node
 * record.
 *
 * Invariants
 *   WF1  A released row never changes its version. A new row has WIRE_CURRENT.
 *   WF2  A peer whose version is unknown (0) has no feature.
 *   WF3  A peer is refused for the version in its messages, never for one in a stored record.
 */
#ifndef PACTFS_WIRE_FEATURES_H
#define PACTFS_WIRE_FEATURES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/err.h"

/* Release 0.N speaks version N. */
#define WIRE_OLDEST  6u
#define WIRE_CURRENT 7u
/* Stored in the record of a node that has not reported its version yet. */
#define WIRE_UNREPORTED 1u

/* The peers that must have a feature before it is used. */
enum wire_scope {
    SCOPE_PEER,     /* the receiver */
    SCOPE_REPLICAS, /* every node with a replica of the volume */
    SCOPE_CELL,     /* every node */
};

/* X(name, version, scope, refusal). The refusal continues "an older version, which". */
#define WIRE_FEATURES(X)                                                               \
    X(BASE, WIRE_OLDEST, PEER, "is not supported")                                     \
    X(INHERITED_LEASES, 7, PEER, "does not report the leases that it has inherited")   \
    X(BARRIERS, 7, PEER, "cannot flush its clients for another site")                  \
    X(QUOTA_TERMS, 7, REPLICAS, "enforces only hard quotas")                           \
    X(FLUSH_LIVES, 7, PEER, "does not say which request a flush answers")              \
    X(PROGRAMS, 7, PEER, "does not protect running programs")                          \
    X(COPIED_VERSIONS, 7, PEER, "omits old versions from a state transfer")            \
    X(BUDGETED_BATCHES, 7, REPLICAS, "executes the requests of PBFT without a budget") \
    X(BOUND_LEASES, 7, CELL, "refuses the changes that a bound client writes back")    \
    X(PATHS, 7, CELL, "does not know the paths of volumes")                            \
    X(NEXT, WIRE_CURRENT + 1, CELL, "is not the build that tests upgrades")

enum wire_feature {
#define X(name, version, scope, refusal) WIRE_FEATURE_##name,
    WIRE_FEATURES(X)
#undef X
};

/* The version that this build speaks. */
uint32_t wire_version(void);

uint32_t wire_since(enum wire_feature feature);
enum wire_scope wire_scope(enum wire_feature feature);
bool wire_has(uint32_t version, enum wire_feature feature);
/* OK, or NOTSUP with a sentence that names the node, the cause and the remedy. */
enum err wire_require(uint32_t version, enum wire_feature feature, const char *node,
                      struct store_error *why);
/* OK, or for a version before WIRE_OLDEST NOTSUP, with a sentence that begins with `who`. */
enum err wire_admit(uint32_t version, const char *who, struct store_error *why);

#endif
