/* SPDX-License-Identifier: MIT
 *
 * blocks.h: a file's blocks as the file service sees them: the pages of the log and those of
 * extents together. So operations, transactions and the clients' caches know nothing of chunks.
 *
 * Invariants
 *   B1  A block has the pages of its object in the log, and those of the extents that overlap it.
 *   B2  Its stamp is not before the last write to any of these pages. Migration can make the stamp
 *       later, which looks like a write of the same bytes.
 *
 * In a volume without chunks, and for other kinds of objects, these are store_get and store_scan.
 */
#ifndef PACTFS_CHUNK_BLOCKS_H
#define PACTFS_CHUNK_BLOCKS_H

#include "core/store/store.h"

enum err blocks_get(struct store *store, struct object_key key, struct stamp at,
                    struct object_version *version);

struct blocks_range {
    struct object_key from;
    uint64_t to; /* the last `sub` */
    struct stamp at;
};
enum err blocks_scan(struct store *store, const struct blocks_range *range,
                     bool (*each)(void *ctx, const struct object_key *key,
                                  const struct object_version *version),
                     void *ctx);

#endif
