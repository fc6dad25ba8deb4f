/* SPDX-License-Identifier: MIT
 *
 * client.h: core/chunk/cold/bucket.h for S3 servers: path-style requests with Signature Version 4,
 * by libcurl on the node's loop.
 *
 * Invariants, beside BK1 to BK4
 *   SC1  It uses no proxy, and connects only to the hosts that route.h allows for the endpoint.
 *   SC2  Throttling, 5xx, time-outs, broken connections and answers that are not whole are repeated
 *        with exponential backoff and full jitter. Every request is idempotent.
 *   SC3  Only the code NoSuchKey means that an object is absent.
 *   SC4  A deletion frees every version of the object, or says that it has only hidden it.
 *   SC5  A store's file of keys is read for each attempt, and never on the loop.
 *   SC6  An encrypted store gets no plaintext, and its objects are authenticated before a byte is
 *        returned (cipher.h). An object of another key is ACCES, never NOENT or CORRUPT.
 */
#ifndef PACTFS_IO_S3_CLIENT_H
#define PACTFS_IO_S3_CLIENT_H

#include <uv.h>

#include "core/chunk/cold/bucket.h"
#include "io/s3/store.h"

struct s3;

struct s3_limits {
    uint32_t attempts;
    uint32_t pause_ms;    /* the longest after the first attempt; it doubles */
    uint32_t patience_ms; /* no attempt begins later */
    uint32_t stall_s;     /* an attempt ends that connects, or hardly moves, for so long */
    uint32_t page_keys;   /* that a page of a listing has at most */
};
struct s3_limits s3_limits_default(void);

struct s3_options {
    uv_loop_t *loop;
    struct env *env; /* on that loop */
    struct s3_limits limits;
    /* The store of that name. NOENT: there is none; AGAIN: that is not known yet. */
    enum err (*find)(void *ctx, const char *name, struct s3_store *out);
    void *ctx;
};

struct s3 *s3_open(const struct s3_options *options);
/* No call may be under way. done(ctx) runs once, on the loop. */
void s3_close(struct s3 *s3, void (*done)(void *ctx), void *ctx);

struct buckets *s3_buckets(struct s3 *s3);
/* As buckets.begin, but with this store, which is copied, in place of the one that it names. */
void s3_begin(struct s3 *s3, struct bucket_call *call, const struct s3_store *store);

#endif
