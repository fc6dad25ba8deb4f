/* SPDX-License-Identifier: MIT
 *
 * version.h: the version of an inode, by which caches and late changes tell whether it has changed.
 *
 * Invariants
 *   VS1  Every change that sets an inode's ctime raises its `version`, whatever the clocks show.
 *        No operation sets or lowers it.
 *   VS2  A change of the contents also makes that the `data_version`. Others, such as chmod, link
 *        and utimensat, leave it.
 *   VS3  The counter skips ahead to the operation's time, like a hybrid logical clock. So it
 *        usually equals ctime, and `data_version` equals mtime. Only the differences are stored,
 *        and an inode that release 0.4 wrote has valid versions.
 *   VS4  Without fs_volume.versioned, operations yield the bytes that release 0.4 yields, and both
 *        counters are 0 (unknown). The source of the operations must then never repeat a time.
 */
#ifndef PACTFS_FS_VERSION_H
#define PACTFS_FS_VERSION_H

#include "core/fs/fs.h"

/* The counter after a change at the time `now`. */
int64_t fs_version_next(int64_t version, int64_t now);

/* Equal for two states of an inode only if no change lies between them. It has no order. It also
 * tells a change that was answered and then refused from the one that took its number. */
int64_t fs_version_tag(const struct fs_attr *attr);

/* Is `a` an earlier state of the inode than `b`? */
bool fs_version_precedes(const struct fs_attr *a, const struct fs_attr *b);

/* Do two states of a file have the same contents and mtime? */
bool fs_same_contents(const struct fs_attr *a, const struct fs_attr *b);

/* VS3: a counter as it is stored and sent, and back. Any value is valid. */
static inline int64_t fs_version_lead(int64_t version, int64_t time)
{
    return version ? (int64_t)((uint64_t)version - (uint64_t)time) : 0;
}

static inline int64_t fs_version_from_lead(int64_t lead, int64_t time)
{
    return (int64_t)((uint64_t)time + (uint64_t)lead);
}

#endif
