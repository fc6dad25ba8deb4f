/* SPDX-License-Identifier: MIT
 *
 * extent.h: the objects by which a volume knows its chunks: extents, which map pages of a file to
 * bytes of a chunk, and the record of each chunk, which names its copies.
 *
 * Invariants
 *   X1  Each page of a file is in one place: in a block of the log, in an extent, or nowhere. The
 *       inode counts the pages of both.
 *   X2  `live` of a record is the sum of the pages of the chunk's current extents, in all files. A
 *       page that extents share (core/chunk/share.h) counts once for each.
 *   X3  A chunk has a tombstone exactly while `live` is 0, and a sparse mark exactly while it is
 *       sparse (core/store/chunked.h has the keys).
 *
 * An extent names no disk, so a copy can move without a change to any file or snapshot. It has the
 * kind of a mark, so old versions are kept as for blocks. A record has no old versions.
 */
#ifndef PACTFS_FS_EXTENT_H
#define PACTFS_FS_EXTENT_H

#include "core/base/arena.h"
#include "core/contract/cold.h"
#include "core/store/chunked.h"

#define CHUNK_PAGES_MAX  4096u /* 16 MiB */
#define CHUNK_BYTES_MAX  (CHUNK_PAGES_MAX * PAGE_BYTES)
#define CHUNK_COPIES_MAX 16u
#define EXTENT_BYTES     28u /* of its value */
#define EXTENT_BIT       (UINT64_C(1) << 61)

struct extent {
    uint64_t ino, first; /* `first`: a page of the file */
    uint32_t pages;
    uint32_t offset; /* of that page in the chunk, in bytes */
    uint64_t chunk;
    struct stamp written; /* no page of it was written later */
};

static inline uint64_t extent_end(const struct extent *extent)
{
    return extent->first + extent->pages;
}

/* The key has the last page, so a forward scan from any page finds the extent that holds it. */
static inline struct object_key key_extent(uint64_t ino, uint64_t last_page)
{
    return (struct object_key){OBJECT_ORPHAN, ino | EXTENT_BIT, last_page};
}

static inline bool object_is_extent(const struct object_key *key)
{
    return key->kind == OBJECT_ORPHAN && key->ino / EXTENT_BIT == 1;
}

struct bytes extent_encode(const struct extent *extent, struct arena *arena);
/* CORRUPT: the value is no extent. */
enum err extent_decode(const struct object_key *key, struct bytes value, struct extent *out);
/* The pages [first, end) of an extent, which has them. */
struct extent extent_part(const struct extent *extent, uint64_t first, uint64_t end);

/* Calls each(ctx, extent, stamp of its object) in order for the extents that have a page in
 * [first, last] at `at`, until it returns false. `each` must not call the store. */
struct extent_range {
    uint64_t ino, first, last;
    struct stamp at;
};
enum err extents_scan(struct store *store, const struct extent_range *range,
                      bool (*each)(void *ctx, const struct extent *extent, struct stamp stamp),
                      void *ctx);

enum chunk_encoding {
    CHUNK_REPLICATED, /* each copy has all bytes */
    CHUNK_CODED,      /* copies[i] is fragment i of an erasure code */
    CHUNK_IN_S3,      /* it is one object, and has no copies */
    /* Still in the cell that the volume has left (core/chunk/origin.h). Not stored as a number. */
    CHUNK_IN_ORIGIN = 255,
};

struct chunk_copy {
    uint64_t id;         /* the first copies have the chunk's own */
    uint32_t node, disk; /* disk 0: the node's home */
    bool pending;        /* it is being written, and is not read */
    bool damaged;        /* missing or corrupt, or never verified: the last source to try */
};

/* These members of a record, as the origin had them. */
struct chunk_origin {
    uint32_t encoding, copy_count;
    struct chunk_copy copies[CHUNK_COPIES_MAX];
    uint64_t object;
    char store[COLD_STORE_MAX];
};

struct chunk_record {
    uint64_t id;  /* the time of a stamp just before the commit that allocated it */
    uint64_t ino; /* the file that has filled it, between first_page and last_page */
    bool open;
    uint64_t session; /* of the writer of an open chunk; 0: the primary */
    uint32_t length;  /* bytes */
    uint32_t live;    /* pages */
    uint64_t first_page, last_page;
    uint32_t encoding; /* enum chunk_encoding */
    uint32_t copy_count;
    struct chunk_copy copies[CHUNK_COPIES_MAX];
    uint32_t data;              /* CODED: so many fragments have the pages, the others parity */
    uint64_t object;            /* IN_S3: its id, as that of a copy; else 0 */
    char store[COLD_STORE_MAX]; /* IN_S3 */
    bool object_lost;           /* IN_S3: it was found missing or corrupt; reads still try it */
    struct chunk_origin origin; /* IN_ORIGIN */
};

/* Of each copy, or of the object. */
static inline uint32_t chunk_copy_pages(const struct chunk_record *record)
{
    uint32_t pages = (record->length + PAGE_BYTES - 1) / PAGE_BYTES;
    return record->encoding == CHUNK_CODED ? (pages + record->data - 1) / record->data : pages;
}

/* The number of the first page of copies[i]. Checksums are seeded with these numbers, so no
 * fragment can pass for another, or for a replica. */
static inline uint32_t chunk_copy_base(const struct chunk_record *record, uint32_t i)
{
    return record->encoding == CHUNK_CODED ? (i + 1) * CHUNK_PAGES_MAX : 0;
}

/* Do both have the same encoding, and the same copies or object? Marks of damage do not count. */
bool chunk_same_copies(const struct chunk_record *a, const struct chunk_record *b);

static inline bool chunk_is_sparse(const struct chunk_record *record)
{
    return record->live > 0 && (uint64_t)record->live * PAGE_BYTES * 2 < record->length;
}

struct bytes chunk_record_encode(const struct chunk_record *record, struct arena *arena);
/* CORRUPT: the value is no record. */
enum err chunk_record_decode(uint64_t id, struct bytes value, struct chunk_record *out);
/* Likewise of a stored version; `arrival` is that of store_arrival. */
enum err chunk_record_read(uint64_t id, const struct object_version *version, struct stamp arrival,
                           struct chunk_record *out);
/* Of a chunk IN_ORIGIN: its record with the encoding and the copies there. */
struct chunk_record chunk_record_at_origin(const struct chunk_record *record);
/* The current record. NOENT: there is none; CORRUPT; errors of the store. */
enum err chunk_record_get(struct store *store, uint64_t id, struct chunk_record *out);

#endif
