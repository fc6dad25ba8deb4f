/* SPDX-License-Identifier: MIT
 *
 * defragment.h: the cleaner writes the pages of a scattered block side by side.
 *
 * Before a record is moved (move.c), each scattered block that has current pages in it is read
 * whole, from whichever segments, and appended as one record. The move then finds those pages dead.
 *
 * Invariants
 *   DF1  The pages keep their stamps and checksums, as in any move (move.c, V1). Each is verified,
 *        and is still in the block's newest version when it is appended.
 *   DF2  The move does not depend on it. A block that has changed, cannot be read or finds no space
 *        is skipped.
 *   DF3  A block that was written so is not scattered, so cleaning ends.
 *   DF4  It uses no reserved segment, and leaves the files alone that may share pages (dedup.h).
 */
#ifndef PACTFS_STORE_DEFRAGMENT_H
#define PACTFS_STORE_DEFRAGMENT_H

#include "core/store/store_private.h"

/* All zero: there is nothing to do. */
struct defragment {
    struct store_read read;
    struct store_range range;
    struct store *store;
    struct object_key *keys; /* of the blocks; those before `next` are done */
    uint32_t count, next, room;
    enum defragment_phase { DEFRAGMENT_IDLE, DEFRAGMENT_READING, DEFRAGMENT_READ } phase;
    struct version version; /* of the block that is read */
    uint8_t *bytes;
};

/* Notes the record's scattered blocks. Those of the last record must be done. */
void defragment_plan(struct defragment *d, struct store *store, const struct record_in *record);
static inline bool defragment_has_work(const struct defragment *d)
{
    return d->next < d->count;
}
/* Reads or appends the next block. After a step that ends in READING, the read kicks the cleaner.
 */
void defragment_step(struct defragment *d);
/* Drops the remaining work. No read is under way, unless the store is abandoned. */
void defragment_free(struct defragment *d);

#endif
