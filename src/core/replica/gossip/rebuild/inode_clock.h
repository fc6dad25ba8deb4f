/* SPDX-License-Identifier: MIT
 *
 * inode_clock.h: the vector clock of the updates that have made an inode what it is: its creation,
 * and the last changes of its name, contents, permissions and extended attributes. The entries of a
 * directory and the times do not count. A replica that covers the clock has seen this version.
 *
 * A salvage reads it as an attribute, of its own inodes and of the peer's. Older inodes have none.
 */
#ifndef PACTFS_REPLICA_GOSSIP_INODE_CLOCK_H
#define PACTFS_REPLICA_GOSSIP_INODE_CLOCK_H

#include "core/wire/notices.h"

#define INODE_CLOCK_ATTRIBUTE "system.pactfs.clock" /* as put_past writes it */
/* Of a salvage's copy that was neither changed nor moved since: the original's number (8 bytes),
 * and the original's clock. */
#define INODE_ORIGINAL_ATTRIBUTE "system.pactfs.original"

bool inode_clock_is_asked(const struct fs_op *op);
/* As fs_apply. NODATA: the traces do not tell. That is so for a file that was split into versions,
 * because their contents may be in other inodes on a replica that has another order. */
enum err inode_clock_tell(struct workspace *ws, const struct fs_op *op, struct fs_result *result);
/* The notice takes effect as the update `id`. No replay reads its trace, so release 0.5 may lack
 * that. */
void inode_clock_note_copy(struct workspace *ws, const struct copy_notice *notice,
                           struct stamp when, struct stamp id);

#endif
