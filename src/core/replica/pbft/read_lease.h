/* SPDX-License-Identifier: MIT
 *
 * read_lease.h: quorum read leases, as far as clients and replicas must agree on them.
 *
 * No single replica is trusted to grant a lease, but 2f + 1 together can. With its answer to a
 * LOOKUP or GETATTR, each promises to execute no change of the inodes in it for a short term. Every
 * later answer needs 2f + 1 replicas too, and so a correct one that has promised.
 *
 * Invariants
 *   QL1  The term is a constant of the protocol. The contract comes from the registry, which could
 *        tell the client a longer one than the replicas.
 *   QL2  A lease does not delay a change that its holder wrote after the read, on the inodes of
 *        read_lease_returned. The holder stops using these by itself.
 *
 * The two sides are lessor.h and client/routing/quorum_cache.h.
 */
#ifndef PACTFS_BYZANTINE_READ_LEASE_H
#define PACTFS_BYZANTINE_READ_LEASE_H

#include "core/fs/fs.h"

#define READ_LEASE_NS UINT64_C(200000000)
/* A client counts from its request, and allows for clock rates that differ by a tenth. */
#define READ_LEASE_TRUSTED_NS (READ_LEASE_NS / 10 * 9)

/* The result of such a read depends only on op.ino and result.attr.ino, and not on the caller. */
static inline bool read_lease_covers(const struct fs_op *op)
{
    return (op->code == FS_LOOKUP || op->code == FS_GETATTR) && op->cred.checked && !op->txn;
}

#define READ_LEASE_RETURNED 4u

/* QL2. The client does not see the result of a step that is not the last. 0 is no inode. */
static inline void read_lease_returned(const struct fs_op *op, const struct fs_result *result,
                                       uint64_t inos[READ_LEASE_RETURNED])
{
    inos[0] = op->ino;
    inos[1] = op->ino2;
    inos[2] = result->again ? 0 : result->attr.ino;
    inos[3] = result->again ? 0 : result->attr2.ino;
}

#endif
