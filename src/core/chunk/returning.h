/* SPDX-License-Identifier: MIT
 *
 * returning.h: the return to data = log. While chunk_servers.returns is set, the primary writes the
 * pages of all extents back into the log. The chunks die, and are collected as any others; those
 * that snapshots or versions hold are read and repaired until then.
 *
 * Invariants, beside those of keeper.h
 *   RL1  Meanwhile no chunk is made, lent or converted.
 *   RL2  A page is written back only if it still lies at the bytes of the chunk that were read.
 *        That changes no inode and no block's contents (K4).
 *   RL3  Nothing is written back while a log has no space, while the volume is held (K7), or while
 *        a replica is away (K10). A page that cannot be read stays in its extent.
 *   RL4  The return is over when a stable state has no chunk record, and every disk that is not
 *        lost and every S3 store has been listed since: afterwards nobody looks for strays.
 */
#ifndef PACTFS_CHUNK_RETURNING_H
#define PACTFS_CHUNK_RETURNING_H

#include "core/chunk/keeper.h"

/* A count over all chunk records. Zero it to begin. */
struct chunk_tally {
    uint64_t from; /* the next record */
    uint64_t records, bytes;
    uint64_t live_bytes; /* that current files have in chunks */
};
/* Takes one short step. True: the count is complete. */
bool chunk_keeper_tally(struct chunk_keeper *keeper, struct chunk_tally *tally);

struct chunk_return {
    bool counted;
    struct chunk_tally left; /* when it is counted; lags by a few seconds */
    const char *obstacle;    /* for people; static. NULL: none */
};
/* False: the volume does not return, or this replica does not lead. */
bool chunk_keeper_return(const struct chunk_keeper *keeper, struct chunk_return *out);
/* RL4 */
bool chunk_keeper_has_returned(const struct chunk_keeper *keeper);

/* Finds out whether the store has a chunk record. Errors of the store. */
enum err chunks_remain(struct store *store, bool *remain);

/* --- for the rest of the keeper --- */

void returning_follow(struct chunk_keeper *k, bool returns);
void returning_tick(struct chunk_keeper *k);
/* Commits what has been read, and reads on. True: something waits for a commit. */
bool returning_advance(struct chunk_keeper *k);
/* After the reader has been freed. */
void returning_free(struct chunk_keeper *k);

#endif
