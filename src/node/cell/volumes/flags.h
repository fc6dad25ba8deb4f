/* SPDX-License-Identifier: MIT
 *
 * flags.h: facts about a replica that must outlast its index or its store. Each is an empty file:
 *
 *     HOME/used-UUID                      this node's PBFT replica has executed a batch
 *     HOME/volumes/UUID/snapshots-whole   the replica lacks nothing of its snapshots
 *     HOME/volumes/UUID/fenced            another copy of the home may have acknowledged more
 *     HOME/volumes/UUID/old-home          that copy ran before this one started
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_FLAGS_H
#define PACTFS_NODE_CELL_VOLUMES_FLAGS_H

#include "node/cell/volumes/host.h"

enum replica_flag { FLAG_USED, FLAG_SNAPSHOTS_WHOLE, FLAG_FENCED, FLAG_OLD_HOME };

/* Also for the job that opens the store. */
bool replica_flag(const struct host *host, enum replica_flag flag);
/* Blocks for a sync if the flag changes, which is rare. */
enum err replica_flag_set(const struct host *host, enum replica_flag flag, bool value);
/* Brings FLAG_SNAPSHOTS_WHOLE up to date; the store is open. Once a second is enough: snapshots
 * lose versions by adoption, which a rebuild sees in the log until the cleaner comes by. */
void replica_flags_follow(struct host *host);

#endif
