/* SPDX-License-Identifier: MIT
 *
 * lock_fence.h: a program that has lost a lock changes nothing on the mount until it has released
 * that lock. A lock file protects other files, and another machine may be using those by now.
 *
 * Invariants
 *   LF1  The process that took the lock is fenced, and so are its descendants.
 *   LF2  An flock belongs to an open file, which daemons inherit. So any process that has the file
 *        open counts as that one, unless it holds a lock on it that is not lost.
 *   LF3  A caller that /proc does not show is fenced if its user's lock may protect it (FG4 of
 *        core/client/journal/fencing.h).
 *   LF4  A page of a mapping counts as a change by the process that opened the file.
 *   LF5  A worker's locks merely detect failures, so their loss fences neither the worker nor its
 *        jobs (FG5). The queue fences a lost attempt by itself.
 */
#ifndef PACTFS_IO_FUSE_LOCK_FENCE_H
#define PACTFS_IO_FUSE_LOCK_FENCE_H

#include <stdbool.h>
#include <stdint.h>

struct call;

/* Of one owner's locks on one file. */
struct locker {
    uint64_t ino;
    uint32_t pid, uid; /* pid 0: unknown, as after a restart */
    bool whole, by_job, is_lost;
};

/* For a change. It reads /proc, but only while some lock is lost. */
bool lock_fence_bars(struct call *call);

#endif
