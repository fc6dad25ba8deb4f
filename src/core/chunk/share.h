/* SPDX-License-Identifier: MIT
 *
 * share.h: a copy that gives its destination the extents of its source, so that both files share
 * their chunks (a reflink). It is FS_COPY with FS_COPY_SHARE, as the primary executes it.
 *
 * Invariants
 *   SH1  It changes the destination as an ordinary copy of as many bytes would. Pages of the log
 *        and partial pages are copied.
 *   SH2  It is one commit of bounded size, and is cut short where more would not fit; but never
 *        before FS_COPY_MAX bytes.
 *   SH3  Extents are looked up in the turn of the loop in which they are committed, together with
 *        their chunks' records. So the collector cannot come between, even if only a snapshot has
 *        kept a chunk.
 *   SH4  The commit has the mark of core/store/chunked.h, by which earlier releases refuse the
 *        volume: they take a record with more live pages than its chunk has for damaged.
 */
#ifndef PACTFS_CHUNK_SHARE_H
#define PACTFS_CHUNK_SHARE_H

#include "core/chunk/account.h"
#include "core/fs/call.h"

struct chunk_keeper;

/* Of one attempt at the operation. */
struct chunk_share {
    struct stamp at;           /* of the source; STAMP_MAX: as it is now */
    struct workspace snapshot; /* what is read at `at`, if that is earlier */
    struct chunk_remap remap;  /* its memory is the call's */
};

/* Is it such a copy, of a trusted kernel, in a volume that makes chunks? `keeper` may be NULL. */
bool chunk_share_applies(const struct chunk_keeper *keeper, const struct fs_op *op);

struct chunk_share *chunk_share_new(void);
void chunk_share_free(struct chunk_share *share); /* may be NULL */

/* As fs_apply. With NEED the needs are those of share->snapshot, or else of call->ws. NOTSUP: the
 * two ranges have no whole page in common. SNAPSHOT_GONE. */
enum err chunk_share_apply(struct chunk_share *share, struct store *store, struct fs_call *call);
/* *all is what the store has to commit at `stamp` for `writes`, in the turn of the loop in which
 * chunk_share_apply has succeeded. NOTSUP: a chunk cannot count more references. SNAPSHOT_GONE. */
enum err chunk_share_account(struct chunk_share *share, struct store *store,
                             const struct write_set *writes, struct stamp stamp,
                             struct chunk_writes *all);

#endif
