/* SPDX-License-Identifier: MIT
 *
 * stored.h: what the store of a gossip replica tells without its replica manager.
 */
#ifndef PACTFS_REPLICA_GOSSIP_STORED_H
#define PACTFS_REPLICA_GOSSIP_STORED_H

#include "core/base/past.h"
#include "core/replica/request.h"

/* journal.c: its vector clock, in arena memory. False: the store is of another engine. */
bool journal_stored_clock(struct store *store, struct arena *arena, struct past *out);
/* snapshots.c: as fs_apply, for a LOOKUP or READDIR of FS_SNAPSHOTS_INO. */
enum err lazy_snapshots_read(struct request *request);

#endif
