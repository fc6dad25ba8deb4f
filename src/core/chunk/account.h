/* SPDX-License-Identifier: MIT
 *
 * account.h: what a commit means for extents and chunk records. As with quotas, that follows from
 * the write set and goes into the same record, which keeps X1 to X3 of core/fs/extent.h.
 */
#ifndef PACTFS_CHUNK_ACCOUNT_H
#define PACTFS_CHUNK_ACCOUNT_H

#include "core/fs/extent.h"

/* A write set that grows in an arena. */
struct chunk_writes {
    struct arena *arena;
    struct write_set set;
    size_t room;
};

void chunk_writes_add(struct chunk_writes *writes, struct write write);
void chunk_writes_put(struct chunk_writes *writes, struct object_key key, struct bytes value);
void chunk_writes_delete(struct chunk_writes *writes, struct object_key key);
void chunk_writes_extent(struct chunk_writes *writes, const struct extent *extent);
/* The record becomes `after`, with the marks that it needs; before NULL: it is new. */
void chunk_writes_record(struct chunk_writes *writes, const struct chunk_record *before,
                         const struct chunk_record *after);
/* So many pages of the chunk are live no longer. CORRUPT: its record does not have them. */
enum err chunk_writes_release(struct chunk_writes *writes, struct store *store, uint64_t chunk,
                              uint32_t pages);

/* *all is `writes` as the store has to commit them: pages that are written, punched or deleted are
 * cut out of their extents, and the log is not told to remove pages that it does not have. Its
 * memory is the arena's. In a volume without chunks it is `writes`. */
enum err chunk_account(struct store *store, const struct write_set *writes, struct arena *arena,
                       struct write_set *all);
/* The pages [first, end) of a file get these extents of existing chunks in place of their own. */
struct chunk_remap {
    uint64_t ino, first, end;
    struct extent *extents; /* in order */
    uint32_t count;
};
/* As chunk_account, with that change besides; `all` is empty, and has its arena. `writes` remove
 * what the log has of the new extents' pages. NOENT: a chunk has no record; NOTSUP: its record
 * cannot count so many pages. */
enum err chunk_account_remap(struct store *store, const struct write_set *writes,
                             const struct chunk_remap *remap, struct chunk_writes *all);
/* About how many bytes chunk_account adds; 0 after an error, which the commit will report. */
uint64_t chunk_account_bytes(struct store *store, const struct write_set *writes,
                             struct arena *arena);

#endif
