/* SPDX-License-Identifier: MIT
 *
 * drain.h: how many copies of chunks a node that leaves, or a disk that is removed, still has. The
 * primaries move them by themselves; this asks each of them.
 *
 * Invariants
 *   DR1  A place is empty only if the primary of every volume with chunks knows that it drains, and
 *        has counted no copy there since. A primary that does not answer has not said so.
 */
#ifndef PACTFS_NODE_CELL_DRAIN_H
#define PACTFS_NODE_CELL_DRAIN_H

#include "node/cell/ask.h"

#define DRAIN_NODE UINT32_MAX /* for `disk`: all of the node's */

struct drained {
    bool irreplaceable; /* it may have the last copy of a chunk */
    bool empty;         /* DR1 */
    bool counted;       /* every primary has answered */
    uint64_t copies, bytes;
    uint64_t bytes_most; /* that were counted so far */
    char waits_for[400]; /* a sentence if it does not get on by itself; or "" */
};

/* The last result, and a new round of questions if that is due. Call it again until it is empty. */
struct drained drain_look(struct cell *cell, uint32_t node, uint32_t disk);
/* The disk does not drain any more, or is gone. */
void drain_forget(struct cell *cell, uint32_t node, uint32_t disk);
/* {"text", "bytes_done", "bytes_total", "waits_for"?} */
json_t *drain_progress(const struct drained *drained);

/* "chunks-on" {volume, node, disk?}, at the volume's primary. */
void request_chunks_on(struct ask *ask);

#endif
