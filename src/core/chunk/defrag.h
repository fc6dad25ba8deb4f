/* SPDX-License-Identifier: MIT
 *
 * defrag.h: defragmentation. Random writes cut a file into many extents in many chunks. When they
 * have ended, a job of migrate.c copies the small extents into one new chunk, and joins them.
 *
 * Definitions
 *   region   an aligned part of a file, of the size of a chunk
 *   small    of an extent: it has fewer than limits.small_pages
 *
 * Invariants, beside K4 and K10 of keeper.h
 *   DF1  A write makes a region a candidate. So does a *sweep* over all extents, if the region has
 *        several small ones. A sweep finds what is not remembered: it begins with each reign, and
 *        some time after a region was held (DF3) or had no room among the candidates.
 *   DF2  A job copies at most small_pages for each chunk that it takes out of the region, and a
 *        sixteenth of that for each extent that it saves.
 *   DF3  It copies nothing that would then be stored twice: no page of a chunk that is shared, or
 *        that a snapshot, a pin or a retained version holds.
 */
#ifndef PACTFS_CHUNK_DEFRAG_H
#define PACTFS_CHUNK_DEFRAG_H

#include "core/chunk/account.h"

struct chunk_keeper;

struct defrag {
    struct defrag_region *regions; /* the candidates */
    uint32_t count, room;
    enum { SWEEP_DUE, SWEEP_RUNNING, SWEEP_DONE } sweep;
    struct object_key sweep_at; /* RUNNING: the next extent */
    struct extent last_small;   /* RUNNING: the last small one before it; or zero */
    uint64_t sweep_again_ns;    /* 0: nothing is left for another sweep */
};

/* The extents at this page of the file have changed. */
void defrag_note(struct chunk_keeper *k, uint64_t ino, uint64_t page);
void defrag_tick(struct chunk_keeper *k);
void defrag_end(struct chunk_keeper *k);

/* `writes` has only a job's new extents, in order. Adds what takes their pages out of the old. */
enum err defrag_cut_old(struct store *store, struct chunk_writes *writes);

#endif
