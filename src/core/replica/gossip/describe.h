/* SPDX-License-Identifier: MIT
 *
 * describe.h: the versions of files that authors mean. For the files of the journal.
 */
#ifndef PACTFS_REPLICA_GOSSIP_DESCRIBE_H
#define PACTFS_REPLICA_GOSSIP_DESCRIBE_H

#include "core/replica/gossip/journal.h"

/* --- describe.c --- */

/* A trace, as TRACE_REROUTED of no author: a salvage has put `ino` in the place of this file. */
#define TRACE_SUCCESSOR TRACE_REROUTED

/* Says nothing but who the author is; in the arena. */
struct apart_versions *describe_machine(const struct journal *j, struct arena *arena);
/* Of a change that has yet to take effect in `ws`. */
enum err describe_versions(struct journal *j, struct workspace *ws, struct apart_change *change);
/* replica/open_version.h: op->ino becomes the version of its token; the result gets the next.
 * STALE: a write might miss the version that a salvage has copied. */
enum err describe_open(struct journal *j, struct workspace *ws, struct fs_op *op, uint32_t client);
enum err describe_token(struct workspace *ws, const struct fs_op *op, struct fs_result *result);

/* --- view.c --- */

/* The next step of the task of the update at this place, in j->lab. */
enum err view_step(struct journal *j, struct workspace *ws, uint32_t at, const struct apart *apart,
                   const struct apart_change *change);

#endif
