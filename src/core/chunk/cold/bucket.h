/* SPDX-License-Identifier: MIT
 *
 * bucket.h: the interface to S3 stores. src/io/s3 implements it with libcurl, src/sim in memory.
 *
 * Invariants
 *   BK1  `done` runs once, on the loop, never from inside `begin`, and not after `cancel`.
 *   BK2  A put that is answered OK is durable and whole. After an error, or `cancel`, a put or a
 *        deletion may still take effect.
 *   BK3  A get or a page of a listing is answered whole, or with an error.
 *   BK4  The implementation repeats what may succeed later, with pauses. A caller may therefore
 *        begin a call again as soon as it has ended with TIMEOUT.
 */
#ifndef PACTFS_CHUNK_COLD_BUCKET_H
#define PACTFS_CHUNK_COLD_BUCKET_H

#include "core/chunk/packet.h"
#include "core/contract/cold.h"

#define BUCKET_KEY_MAX 80u

enum bucket_op { BUCKET_PUT, BUCKET_GET, BUCKET_DELETE, BUCKET_LIST };

struct bucket_answer {
    struct bytes bytes; /* of a get. Of a listing: keys in order, each with a NUL */
    const char *next;   /* the token of the listing's next page; NULL: this was the last */
    const char *why;    /* after an error, for people; it contains no key */
    bool only_hidden;   /* a deleted object is absent, but a version keeps its space; with `why` */
};

/* The caller's memory, until `done` has run or the call is cancelled. */
struct bucket_call {
    enum bucket_op op;
    char store[COLD_STORE_MAX];
    char key[BUCKET_KEY_MAX]; /* of a listing: what the keys begin with */
    struct bytes body;        /* of a put; lives as long as the call */
    uint32_t offset, length;  /* of a get */
    const char *token;        /* of a listing, read by `begin`; NULL: the first page */
    /* NOENT: the store says that it has no such object (a deletion is OK then); CORRUPT: the object
     * is too short or not authentic; ACCES: it refuses, or the object has another encryption key;
     * TIMEOUT: it is unreachable or overloaded. */
    void (*done)(struct bucket_call *call, enum err err, const struct bucket_answer *answer);
    void *impl; /* not NULL exactly while it is under way */
};

struct buckets {
    void (*begin)(struct buckets *buckets, struct bucket_call *call);
    void (*cancel)(struct buckets *buckets, struct bucket_call *call); /* that is under way */
};

static inline void bucket_cancel(struct buckets *buckets, struct bucket_call *call)
{
    if (call->impl)
        buckets->cancel(buckets, call);
}

/* In place of a chunk: the object is a generation marker (CC7 of cold.h). Its key is
 * VOLUME/0-ID/marker, so a listing has it before all chunks. */
#define BUCKET_MARKER UINT64_C(0)

/* An object has the frames of a whole chunk. Its key is VOLUME/CHUNK-COPY, in hexadecimal. */
void bucket_key(const uint8_t volume[16], struct chunk_name name, char out[BUCKET_KEY_MAX]);
void bucket_prefix(const uint8_t volume[16], char out[BUCKET_KEY_MAX]);
/* False: it is not the key of one of this volume's chunks or markers. */
bool bucket_key_parse(const uint8_t volume[16], const char *key, struct chunk_name *out);
/* The key at the start of a listing's *keys, which moves on; NULL: there is none. */
const char *bucket_next_key(struct bytes *keys);

#endif
