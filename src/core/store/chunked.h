/* SPDX-License-Identifier: MIT
 *
 * chunked.h: a store whose volume keeps file data in chunks (core/chunk). The store holds the
 * extents and chunk records as ordinary objects. It knows only that there are some: from then on an
 * absent page of a block is not necessarily a hole, so earlier programs must refuse the store.
 */
#ifndef PACTFS_STORE_CHUNKED_H
#define PACTFS_STORE_CHUNKED_H

#include "core/store/store.h"

/* Objects of the kind SESSION with these numbers belong to no session. `sub` is a chunk's id. */
#define CHUNK_HEAD_INO      ((UINT64_MAX >> 1) - 4) /* sub 0: committed with the first chunk */
#define CHUNK_SPARSE_INO    (CHUNK_HEAD_INO + 1)    /* less than half of the chunk is live */
#define CHUNK_TOMBSTONE_INO (CHUNK_HEAD_INO + 2)    /* nothing of it is live, since this stamp */
#define CHUNK_RECORD_INO    (CHUNK_HEAD_INO + 3)

#define CHUNK_SHARED_SUB 1u /* of CHUNK_HEAD_INO: committed when files first share a chunk */

static inline struct object_key chunk_key(uint64_t ino, uint64_t chunk)
{
    return (struct object_key){OBJECT_SESSION, ino, chunk};
}

/* Its stamp says when the volume last left for that cell: OG1 of core/chunk/origin.h. */
struct object_key chunk_arrival_key(const uint8_t cell[16]);

static inline bool object_is_of_chunk(const struct object_key *key)
{
    return key->kind == OBJECT_SESSION && key->ino >= CHUNK_HEAD_INO &&
           key->ino <= CHUNK_RECORD_INO;
}

struct chunk_reader; /* core/chunk/reader.h */

struct chunked {
    bool used, shared;
    uint64_t bytes;
    struct chunk_reader *reader;
    uint64_t arrival_sub; /* of this cell's chunk_arrival_key; 0: the store is in no cell */
    bool arrival_known;
    struct stamp arrival;
};

/* Has the volume ever had a chunk? */
bool store_has_chunks(const struct store *store);
/* Have its files ever shared one? */
bool store_shares_chunks(const struct store *store);
/* Who reads its chunks; NULL, as in the beginning: nobody can. The store only keeps the pointer. */
void store_set_chunk_reader(struct store *store, struct chunk_reader *reader);
struct chunk_reader *store_chunk_reader(const struct store *store);

void store_set_cell(struct store *store, const uint8_t cell[16]);
/* When the volume moved to that cell; STAMP_ZERO: never. Errors of store_get. */
enum err store_arrival(struct store *store, struct stamp *out);

/* The size of the volume's chunks, which counts against store_set_most; 0 in the beginning. */
void store_set_chunk_bytes(struct store *store, uint64_t bytes);
/* Caps *out by the most that the volume may have. */
void store_cap_space(const struct store *store, struct env_space *out);

/* For the store itself: it has been opened / an object of a chunk has been applied. */
void chunked_load(struct store *store);
void chunked_noted(struct store *store, const struct object_key *key);

#endif
