/* SPDX-License-Identifier: MIT
 *
 * elsewhere.h: a store that has the bytes of some files only. Of the others it knows everything
 * else: which pages hold data, and since when.
 *
 * Law
 *   E1  A page that is elsewhere holds data. Whoever reads it gets ELSEWHERE, and never zeros.
 *   E2  Whether bytes are here changes no version: the store is the same volume at the same stamp,
 *       and compares with others as if it had everything.
 *   E3  What is committed here comes with its bytes. Only what others have made may be elsewhere.
 *   E4  Such a store says so in its format. Who does not ask for one cannot open it: it is no copy
 *       from which others could be made.
 */
#ifndef PACTFS_STORE_ELSEWHERE_H
#define PACTFS_STORE_ELSEWHERE_H

#include "core/store/replicate.h"

/* Of which files the bytes are to be here. */
struct store_keeper {
    bool (*keeps)(void *ctx, uint64_t ino);
    /* A bucket of names in a directory comes from another replica, maybe with what it names. */
    void (*named)(void *ctx, uint64_t dir, struct bytes bucket);
    /* Pages of this block come from another replica without their bytes. */
    void (*lacks)(void *ctx, const struct object_key *block);
    void *ctx;
};
/* May pages be elsewhere? So it is if the store was made `partial`, or by the next function. */
bool store_is_hoard(const struct store *store);
/* Raises the format of a hoard that has all contents (E4). Blocking; between store_load and
 * store_start. After an error the store stays as it was. */
enum err store_make_hoard(struct store *store);
/* Only of a hoard. `keeper` outlives it, or is replaced; NULL: all bytes that come are kept. */
void store_set_keeper(struct store *store, const struct store_keeper *keeper);
/* Are the bytes of this object wanted here? */
bool store_wants_bytes(const struct store *store, const struct object_key *key);

struct block_range {
    struct object_key first, last;
};

static inline struct block_range blocks_of(uint64_t ino)
{
    return (struct block_range){{OBJECT_BLOCK, ino, 0}, {OBJECT_BLOCK, ino, UINT64_MAX}};
}

static inline struct block_range all_blocks(void)
{
    return (struct block_range){blocks_of(0).first, blocks_of(UINT64_MAX).last};
}

/* Advances range->first to the first block with pages that are elsewhere now, and sets their bits
 * in *pages. NOENT: there is none. AGAIN: there is none among the first `most` blocks. */
enum err store_search_elsewhere(struct store *store, struct block_range *range, uint32_t most,
                                uint32_t *pages);
/* The first block of the file from *block on of which something is elsewhere now. NOENT: there is
 * none. */
enum err store_find_elsewhere(struct store *store, struct object_key *block);

/* Replaces the head of a commit by one, in `arena`, whose pages are elsewhere and that needs no
 * payload. False, and no change: the payload has other bytes than the contents of files. */
bool store_omit_contents(struct bytes *head, uint32_t payload_len, struct arena *arena);
/* Has such a head left out contents of a file that matches? True if it cannot be decoded. */
bool store_head_omits(struct bytes head, bool (*matches)(void *ctx, uint64_t ino), void *ctx);

/* Puts bytes in their place: `object` is the block as another replica has exported it at `last`.
 * AGAIN: it may be another version than the one here; DECODE, CORRUPT, NOSPC, FAILED. */
struct store_filling {
    struct object_key block;
    struct store_shipped object;
    struct stamp last;
};
enum err store_fill(struct store *store, const struct store_filling *filling);

/* Lets bytes go that are not wanted here any more: of about `most` blocks, from *at on. NOENT: that
 * was the last. */
enum err store_let_go(struct store *store, struct object_key *at, uint32_t most);

/* A snapshot (snapshots.h) that only this hoard has: of the state at its last stamp, which does not
 * change. It replaces one with that key, whose versions stay until the next sweep. STALE: the key
 * has been used at that stamp or later. A state transfer deletes it. */
enum err store_take_own_snapshot(struct store *store, struct object_key key, struct bytes value);
/* Its deletion counts as made right after it, so undoing later commits does not bring it back. */
enum err store_drop_own_snapshot(struct store *store, struct object_key key);

#endif
