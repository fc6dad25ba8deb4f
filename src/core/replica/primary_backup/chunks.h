/* SPDX-License-Identifier: MIT
 *
 * chunks.h: joins the keeper of a volume's chunks (core/chunk/keeper.h) to primary-backup.
 */
#ifndef PACTFS_REPLICA_PRIMARY_CHUNKS_H
#define PACTFS_REPLICA_PRIMARY_CHUNKS_H

#include "core/chunk/keeper.h"
#include "core/replica/manager.h"

struct primary;

/* Without a site the volume has no keeper, and the functions below do nothing. */
void chunks_begin(struct primary *p, const struct chunk_site *site);
void chunks_end(struct primary *p);
void chunks_tick(struct primary *p);
void chunks_lost(struct primary *p, uint32_t node);
bool chunks_busy(const struct primary *p);
/* False: it is no answer of a chunk server. */
bool chunks_deliver(struct primary *p, uint32_t from, const struct message *m);

/* Of a replica manager of this engine; NULL: it has none. */
struct chunk_keeper *chunks_keeper(struct replica_manager *rm);

/* OG1 of core/chunk/origin.h, for a quiet primary. True: the last commit is the mark, or the
 * volume needs none. Otherwise it commits one. */
bool chunks_mark_departure(struct primary *p, const uint8_t cell[16]);

#endif
