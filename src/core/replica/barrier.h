/* SPDX-License-Identifier: MIT
 *
 * barrier.h: "all that was finished before now is in the volume". A change that a program has
 * finished can still be with a write-back client (clients/barrier.c), or at another site
 * (gossip/peer_barrier.h). Snapshots, backups and the removal of a replica wait for both.
 *
 * A request whose barrier cannot be passed ends with TIMEOUT, and its result's `value` names the
 * client or site, for people. An unreachable site fails only a snapshot that lacks
 * FS_SNAPSHOT_SKIPS_SITES. After a success, `value` names the sites, or a bound client, that were
 * left out.
 */
#ifndef PACTFS_REPLICA_BARRIER_H
#define PACTFS_REPLICA_BARRIER_H

#include <string.h>

#include "core/fs/snapshots.h"
#include "core/membership/view.h"

/* With FS_BEGIN_AT. PBFT takes it with an FS_GETATTR before that, which waits for all write leases
 * (pbft/write_lease.h), and names nobody. */
#define FS_BEGIN_BARRIER 64u

#define BARRIER_SITE "the site" /* begins a text that names sites */

#define BARRIER_NAMES_MAX      256u /* bytes of that text */
#define BARRIER_FAILOVERS      5u   /* it waits so long for a silent client */
#define BARRIER_MOST_FAILOVERS 120u /* and so long for a site whose changes keep arriving */

/* One barrier at a replica. All zero before it begins. */
struct replica_barrier {
    uint64_t recall; /* the recalls from this number on were sent after it began */
    uint64_t began_ns;
    uint64_t round; /* of gossip/peer_barrier.h, which it waits for */
};

struct barrier_sites {
    uint32_t count, nodes[GROUP_MAX];
};

/* The text of a result, which may be empty. */
static inline const char *barrier_names(const struct fs_result *result, char out[BARRIER_NAMES_MAX])
{
    size_t len = 0;
    for (; len < result->value.len && len + 1 < BARRIER_NAMES_MAX; len++)
        out[len] = (char)(result->value.data[len] < ' ' ? '?' : result->value.data[len]);
    out[len] = '\0';
    return out;
}

static inline bool barrier_blames_sites(const char *names)
{
    return strncmp(names, BARRIER_SITE, strlen(BARRIER_SITE)) == 0;
}

static inline bool barrier_precedes(const struct fs_op *op)
{
    if (op->code == FS_BEGIN)
        return (op->flags & FS_BEGIN_AT) && (op->flags & FS_BEGIN_BARRIER);
    return op->code == FS_MKDIR && op->ino == FS_SNAPSHOTS_INO;
}

#endif
