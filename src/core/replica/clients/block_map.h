/* SPDX-License-Identifier: MIT
 *
 * block_map.h: the holes of a sparse file, for a client that writes back.
 *
 * A client can answer a write only if it knows which pages exist, because the inode counts them.
 * The size tells that unless the file has holes. So the reply to a write that has missed brings
 * the map of the blocks around it.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BLOCK_MAP_H
#define PACTFS_REPLICA_CLIENTS_BLOCK_MAP_H

#include "core/replica/clients/call.h"

/* The call has just been committed. The map is in its workspace; NULL: it needs none. */
const struct message_block_map *block_map_for(struct call *call);

#endif
