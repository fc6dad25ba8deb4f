/* SPDX-License-Identifier: MIT
 *
 * read.h: one attempt to read bytes of a chunk that is erasure coded, or in an S3 store.
 *
 * Invariants
 *   CR1  It gives bytes of verified frames, bytes decoded from such, or an error.
 *   CR2  While a data fragment answers, only that one is read. Otherwise the same pages of
 *        `data` others are read and decoded: a degraded read.
 */
#ifndef PACTFS_CHUNK_COLD_READ_H
#define PACTFS_CHUNK_COLD_READ_H

#include "core/chunk/client.h"
#include "core/chunk/cold/bucket.h"

struct cold_read;

struct cold_request {
    struct chunk_client *client;
    struct buckets *buckets;
    uint32_t offset, length; /* in the chunk; at most CHUNK_IO_PAGES pages are touched */
    uint8_t *into;
    uint64_t timeout_ns; /* of each call to a chunk server */
    bool forgives;       /* a disk's error may pass */
    /* A fragment or the object has failed; `copy` NULL: the object. */
    void (*failed)(void *ctx, const struct chunk_copy *copy, enum err err, const char *why);
    /* Runs once, later, and the read is gone then. TIMEOUT: another attempt may succeed; CHUNK: not
     * with `record`, which is the one that was used. */
    void (*done)(void *ctx, enum err err, const struct chunk_record *record);
    void *ctx;
};

struct cold_read *cold_read_begin(const struct cold_request *request,
                                  const struct chunk_record *record);
/* `done` will not run. NULL is allowed. */
void cold_read_cancel(struct cold_read *read);

#endif
