/* SPDX-License-Identifier: MIT
 *
 * features.h: what peers of older releases lack. Ask this table with the peer's version, which is
 * in the prefix of each of its messages and in its node record.
 *
 * Invariants
 *   WF1  A released row never changes its version. A new row has WIRE_CURRENT.
 *   WF2  A peer whose version is unknown (0) has no feature.
 */
#ifndef PACTFS_WIRE_FEATURES_H
#define PACTFS_WIRE_FEATURES_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/err.h"

/* Release 0.N speaks version N. */
#define WIRE_OLDEST  1u
#define WIRE_CURRENT 7u

/* The peers that must have a feature before it is used. */
enum wire_scope {
    SCOPE_PEER,     /* the receiver */
    SCOPE_REPLICAS, /* every node with a replica of the volume */
    SCOPE_CELL,     /* every node */
};

/* X(name, version, scope, refusal). The refusal continues "an older version, which". */
#define WIRE_FEATURES(X)                                                                \
    X(BASE, 1, PEER, "is not supported")                                                \
    X(SCHEMES, 2, REPLICAS, "cannot read such a contract")                              \
    X(SNAPSHOTS, 2, REPLICAS, "would lose the volume's snapshots")                      \
    X(QUOTAS, 2, REPLICAS, "would lose the volume's quotas")                            \
    X(CHANGE_LISTS, 2, PEER, "cannot list changes for a backup")                        \
    X(GROUPS, 2, PEER, "has no process groups")                                         \
    X(CONTRACT_KEYS, 3, REPLICAS, "cannot read such a contract")                        \
    X(CHUNKS, 3, REPLICAS, "cannot store chunks")                                       \
    X(MIGRATION, 3, PEER, "cannot move a volume between cells")                         \
    X(REPLICA_MOVE, 3, REPLICAS, "cannot move a replica")                               \
    X(VOTE_RESCUE, 3, PEER, "cannot go on without the votes of the others")             \
    X(AMENDMENTS, 3, REPLICAS, "cannot replace a replica of a Byzantine volume")        \
    X(OPEN_VERSIONS, 3, PEER, "cannot keep an open file with its version")              \
    X(LUA, 3, REPLICAS, "runs only a subset of Lua")                                    \
    X(GOSSIP_REPAIR, 3, REPLICAS, "cannot compare, rebuild or snapshot lazy replicas")  \
    X(LABELS, 3, PEER, "has no labels")                                                 \
    X(FILE_DIGESTS, 3, REPLICAS, "cannot compare replicas by their files")              \
    X(LOST_PAGES, 4, PEER, "cannot copy a replica that has unreadable pages")           \
    X(SHARED_CHUNKS, 4, REPLICAS, "cannot read chunks that files share")                \
    X(SUSPENSION, 4, REPLICAS, "cannot suspend the session of a silent client")         \
    X(REVISED_MERGES, 4, REPLICAS, "merges large files and journals by older rules")    \
    X(RENAME, 4, CELL, "cannot rename a volume")                                        \
    X(PREFETCH, 4, PEER, "cannot use prefetched leases")                                \
    X(HANDOVER, 4, PEER, "cannot hand a mount over to another process")                 \
    X(CHUNK_IMPORT, 4, CELL, "cannot move chunks between cells")                        \
    X(RETURN_TO_LOG, 4, CELL, "cannot return a volume to data = log")                   \
    X(S3_SECRETS, 4, CELL, "can use neither encryption nor session tokens")             \
    X(PLANNED_MOVES, 4, PEER, "cannot tell whether a move would break its mounts")      \
    X(REUSABLE_INVITATIONS, 4, CELL, "takes every invitation for a single-use one")     \
    X(GRANTS, 4, CELL, "cannot enforce grants")                                         \
    X(LONG_HISTORIES, 5, PEER, "cannot copy all snapshots of a volume")                 \
    X(VERSIONS, 5, PEER, "does not count the changes of an inode")                      \
    X(HOLDINGS, 5, REPLICAS, "cannot tell which files an absent client may have open")  \
    X(GRACE, 5, REPLICAS, "gives a silent client no grace period")                      \
    X(TAKEN_LOCKS, 5, REPLICAS, "can revoke only all locks of a client")                \
    X(BFT_KEYS, 5, CELL, "can neither add nor revoke keys of a Byzantine volume")       \
    X(BFT_BACKUP, 5, REPLICAS, "cannot back up a Byzantine volume")                     \
    X(MANY_LOCKS, 5, REPLICAS, "cannot keep more than 8,192 locks of a client")         \
    X(OMISSION, 5, REPLICAS, "keeps every update for an absent replica")                \
    X(STANDBY, 5, CELL, "cannot keep a standby")                                        \
    X(FEED, 5, PEER, "has no change feed")                                              \
    X(TIMELINES, 6, PEER, "cannot tell which history it has")                           \
    X(PULLS, 6, PEER, "pushes all updates to every replica")                            \
    X(RESTING, 6, PEER, "expects idle clients to renew their sessions often")           \
    X(BFT_WRITE_LEASES, 6, REPLICAS, "cannot grant write leases on a Byzantine volume") \
    X(REPAIR_RATE, 6, REPLICAS, "cannot limit the bandwidth of repair")                 \
    X(ROOT_OWNER, 6, CELL, "gives the root directory of every new volume to root")      \
    X(USAGE, 6, PEER, "cannot list clients and locks")                                  \
    X(ONE_REPLICA, 6, REPLICAS, "cannot read a contract with one replica")              \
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

struct contract;
struct fs_op;

/* The error of an operation that a replica of this version has refused with `err`: NOTSUP if it
 * does not know the operation, and took it for another. */
enum err wire_op_error(uint32_t version, const struct fs_op *op, enum err err);

/* The feature that a node needs to read the contract's text. */
enum wire_feature wire_contract_feature(const struct contract *contract);
/* Likewise for the text in a volume's record, which hides `page-cache` (contract/pages.h). */
enum wire_feature wire_record_feature(const struct contract *contract);
/* Release 0.2 cannot read the contract of stateful replicas that vote, but its mounts can use them
 * like any other primary. Nor does it know `lease`, which its mounts follow all the same. True: the
 * contract was such, and is now what such a mount is told. */
bool contract_for_old_mount(struct contract *contract);

#endif
