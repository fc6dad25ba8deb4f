/* SPDX-License-Identifier: MIT
 *
 * origin.h: the chunks of a volume that has moved to this cell (core/migration). They follow it by
 * post-copy: the primary reads them from the *origin*, the cell that the volume has left, until it
 * has imported each of them (cold/import.c).
 *
 * Invariants
 *   OG1  The origin's last commit is a mark that names this cell. A record from before that mark
 *        names the origin's nodes and stores, and is read as CHUNK_IN_ORIGIN. No pass rewrites the
 *        records, so the pause does not grow with their number.
 *   OG2  Such a record lists no copy and no object here. So nothing is repaired, deleted or lent to
 *        a client by the origin's numbers. Only reads go to the origin.
 *   OG3  One commit replaces it, when all new copies are durable (CC2 of cold/cold.h).
 *   OG4  The origin is released only when a stable state has no such record.
 */
#ifndef PACTFS_CHUNK_ORIGIN_H
#define PACTFS_CHUNK_ORIGIN_H

#include "core/chunk/client.h"

struct chunk_keeper;

/* The keeper's way to the origin's chunk servers. */
struct origin_link {
    struct net net;
    struct chunk_client client;
    bool keeps;       /* of chunk_servers */
    uint32_t gateway; /* likewise */
};

void origin_begin(struct chunk_keeper *k);
/* Takes over what the node says of the origin. */
void origin_follow(struct chunk_keeper *k, bool keeps, uint32_t gateway);
/* How a chunk there is read. An object counts as a replica on the gateway, and keeps its store. */
struct chunk_record origin_copies(const struct origin_link *link,
                                  const struct chunk_record *record);

/* A MESSAGE_CHUNK_ANSWER of the origin's node `from`. */
void chunk_keeper_origin_answered(struct chunk_keeper *keeper, uint32_t from,
                                  const struct message *message);

#endif
