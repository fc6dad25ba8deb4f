/* SPDX-License-Identifier: MIT
 *
 * quota_probe.h: a transaction asks before its commit whether a file fits into the quotas.
 */
#ifndef PACTFS_REPLICA_QUOTA_PROBE_H
#define PACTFS_REPLICA_QUOTA_PROBE_H

#include "core/replica/request.h"

/* Flags of FS_GETATTR in a transaction: DQUOT if the file does not. Older nodes ignore it. */
#define FS_GETATTR_QUOTA 64u

/* Could the inode be committed now, as the workspace has it? */
enum err replica_probe_quota(struct replica *replica, struct workspace *ws, uint64_t ino);

#endif
