/* SPDX-License-Identifier: MIT
 *
 * reader.h: reads bytes of blocks from the log and from chunk servers.
 *
 * Invariants
 *   D1  A read gives verified bytes or an error; never zeros for a page that an extent has.
 *   D2  All places are looked up in the turn of the loop in which the read begins, as by
 *       store_read. Chunks do not change, and this node collects none that is being read.
 *   D3  A read fails only when every copy has refused, or none has answered for 30 s and for 15
 *       failover times; an S3 store gets 15 minutes. A replica that does not lead may know outdated
 *       records, so it answers MOVED instead, and waits less.
 *   D4  Pieces that lie near each other in a chunk share a request (coalesce.h). Damage between
 *       them fails no read: it is tried again without those bytes.
 *   D5  A read whose S3 object is lost waits for the search, for at most 4 failover times. A rescue
 *       may have left another object of the chunk.
 */
#ifndef PACTFS_CHUNK_READER_H
#define PACTFS_CHUNK_READER_H

#include "core/chunk/client.h"

struct chunk_fetch;
struct cached_page;
struct buckets;
struct origin_link;

struct chunk_reader {
    struct chunk_client *client;
    struct origin_link *origin; /* may be NULL */
    struct buckets *buckets;
    uint64_t failover_ns;
    bool (*leads)(void *ctx);
    void (*say)(void *ctx, const char *line); /* for the node's log */
    /* A server has said that this copy is missing or corrupt. */
    void (*report)(void *ctx, uint64_t chunk, const struct chunk_copy *copy, enum err err);
    /* The S3 store that has this chunk is unreachable, or refuses. */
    void (*store_failed)(void *ctx, uint64_t chunk, const char *why);
    /* That object is missing or corrupt. May be NULL. */
    void (*object_failed)(void *ctx, struct chunk_name name);
    /* Has the search yet to look for this chunk? Set together with object_failed. */
    bool (*may_find)(void *ctx, const struct chunk_record *record);
    void *ctx;
    /* private; zero at first */
    LIST_HEAD(, chunk_fetch) fetches;
    struct cached_page *cache;
    uint64_t said_ns;
};

/* As store_read; `at` of a range is not used. Further errors: CHUNK, MOVED (D3), SNAPSHOT_GONE (the
 * chunk of an earlier state was collected). `keeps`: whole pages stay in a small cache, so that an
 * operation that has to run again need not wait again. */
bool chunk_read(struct store *store, struct store_read *read, bool keeps);

/* Likewise all pages of a chunk, live or not; `read` has no ranges. */
bool chunk_read_all(struct store *store, struct store_read *read, const struct chunk_record *record,
                    uint8_t *into);

/* Does this read wait for a chunk server? `reader` may be NULL. */
bool chunk_reader_waits(const struct chunk_reader *reader, const struct store_read *read);
bool chunk_reader_uses(const struct chunk_reader *reader, uint64_t chunk);
/* Resumes or fails the reads that wait for the search. */
void chunk_reader_tick(struct chunk_reader *reader);
/* Every read ends with MOVED: now, or when the store has done its part. */
void chunk_reader_interrupt(struct chunk_reader *reader);
/* Reads that are under way are forgotten; the store must not finish them. */
void chunk_reader_free(struct chunk_reader *reader);

#endif
