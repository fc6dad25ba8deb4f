/* SPDX-License-Identifier: MIT
 *
 * recent.h: indexes of a file's versions by the time of their updates. Only the versions that a
 * change has not seen matter to it, so it does not pay for earlier conflict copies.
 *
 * Changes with a vector clock use and keep them. An offline client's changes read the whole lists,
 * which grow by one version for each reconnection at most.
 *
 * Invariants
 *   RC1  Each branch has an entry under its root, not before its own update nor before its rival.
 *   RC2  Each member of a contest has one entry there, not before any update that has left a trace
 *        of its place or its contents. An update that leaves such a trace writes the entry, so it
 *        touches every update that has searched the index (gossip/touch.c).
 *   RC3  A search begins at apart.unseen_from, which depends on what the replica knows. So it may
 *        find more on one replica than on another, but only what the author had seen. Callers must
 *        ignore that, and get the same order everywhere.
 *   RC4  A version of a file with branches is found under its root by its last change of contents.
 */
#ifndef PACTFS_REPLICA_RECONCILE_RECENT_H
#define PACTFS_REPLICA_RECONCILE_RECENT_H

#include "core/replica/reconcile/trace.h"

#define CONTEST_INO (UINT64_C(1) << 61) /* no inode has such a number */

/* Under which the members of the contest for this name are listed. */
static inline uint64_t contest_number(uint64_t dir, struct bytes name)
{
    return CONTEST_INO | (checksum64(name.data, name.len, dir * UINT64_C(0x9e3779b97f4a7c15)) >> 4);
}

/* All return OK, NEED or CORRUPT. After an error the caller rolls back. */

/* RC1, RC4: `branch` is the new TRACE_BRANCH of `root`. */
enum err recent_add_branch(struct workspace *ws, uint64_t root, uint64_t parent,
                           const struct trace *branch);
/* RC2, RC4: for all that has been written in the workspace. It ends each update. */
enum err recent_refresh(struct workspace *ws);

/* TRACE_BRANCH of each branch whose update or rival may have this time or a later one. */
enum err recent_branches(struct workspace *ws, uint64_t root, uint64_t from,
                         struct trace_list *out);
/* TRACE_MEMBER of each member that such an update may have changed. */
enum err recent_members(struct workspace *ws, uint64_t contest, uint64_t from,
                        struct trace_list *out);
/* *ino becomes the version whose contents that update has changed last, if there is one. */
enum err recent_by_head(struct workspace *ws, uint64_t root, struct stamp update, uint64_t *ino);

#endif
