/* SPDX-License-Identifier: MIT
 *
 * drain.h: how many copies of chunks a node that leaves, or a disk that is removed, still has. The
 * primaries move them by themselves; this asks each of them.
 *
 * Invariants
 *   DR1  A place is empty only if the primary of every volume with chunks knows that it drains, and
 *        has counted no copy there since. A primary that does not answer has not said so.
 *   DR2  The catalog must have every volume from before the draining. For a node it has, because it
 *        shows that the node leaves. For a disk, each round passes a barrier.
 *   DR3  A round passes over deleted volumes. It proves nothing once one is deleted or restored.
 *   DR4  No primary counts a deleted volume's chunks. So a running node is not empty while such a
 *        volume can be restored. For a disk, its node looks (data_disk.h, DK3).
 */
#ifndef PACTFS_CORE_CELL_DRAIN_H
#define PACTFS_CORE_CELL_DRAIN_H

#include "core/cell/barrier.h"
#include "core/cell/plane.h"
#include "core/cell/waits.h"
#include "core/chunk/overview.h"

#define DRAIN_NODE UINT32_MAX /* for `disk`: all of the node's */

struct drained {
    bool irreplaceable; /* it may have the last copy of a chunk */
    bool empty;         /* DR1 */
    bool counted;       /* every primary has answered */
    uint64_t copies, bytes;
    uint64_t deletions;              /* private: DR3 */
    uint64_t bytes_most;             /* that were counted so far */
    struct controller_step obstacle; /* a wait if it does not get on by itself; otherwise zeros */
};

/* The last result, and a new round of questions if that is due. Call it again until it is empty. */
struct drained drain_look(struct plane *plane, uint32_t node, uint32_t disk);
/* The disk does not drain any more, or is gone. */
void drain_forget(struct plane *plane, uint32_t node, uint32_t disk);
/* As if the process had died: no answer may follow. */
void drains_abandon(struct plane *plane);

/* --- for plane_ops.count_chunks --- */

struct drain {
    struct drain *next;
    struct plane *plane;
    uint32_t node, disk;
    bool asks, forgotten;
    struct barrier barrier;
    uint64_t ended_ns;
    uint8_t volume[16]; /* the last that was asked for in this round */
    struct drained sum, result;
};

struct drain_count {
    bool empty, held;
    uint64_t copies, bytes;           /* at that place */
    uint64_t unreadable, unplaceable; /* chunks of the whole volume */
};

/* The answer of a primary whose overview is current. */
struct drain_count drain_count(const struct cell_volume *volume,
                               const struct chunk_overview *overview, uint32_t node, uint32_t disk);
/* For a dry run, at the same primary: what the volume's chunks would wait for if the node left. */
struct controller_step drain_foresee(const struct cell_volume *volume,
                                     const struct chunk_overview *overview, uint32_t node);
/* An error: the primary does not answer. `count` is NULL then, and if it has not counted yet. */
void drain_counted(struct drain *drain, enum err err, const struct drain_count *count);

#endif
