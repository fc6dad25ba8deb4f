/* SPDX-License-Identifier: MIT
 *
 * client.h: core/chunk/cold/bucket.h for S3 servers: path-style requests with Signature Version 4,
 * by libcurl on the node's loop.
 *
 * Invariants, beside BK1 to BK4
 *   SC1  It uses no proxy, and connects only to the hosts that route.h allows for the endpoint.
 *   SC2  Throttling, 5xx, time-outs, broken connections and answers that are not whole are repeated
 *        with exponential backoff and full jitter, and never sooner than Retry-After says. Every
 *        request is idempotent. An attempt that moves bytes has no time limit, and only the time
 *        since the first failure counts towards giving up.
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
#include "io/s3/answer.h"

struct s3;

struct s3_limits {
    uint32_t attempts;    /* at least */
    uint32_t pause_ms;    /* the longest after the first attempt; it doubles up to 15 s */
    uint32_t patience_ms; /* a call ends when its attempts have failed for so long */
    /* Instead, while no call has succeeded and the failure suggests a wrong endpoint or keys. */
    uint32_t setup_patience_ms;
    uint32_t stall_s;   /* an attempt ends that connects, or does not move, for so long */
    uint32_t page_keys; /* that a page of a listing has at most */
    uint64_t send_rate; /* bytes per second of each put; 0: no limit */
};
/* For a node. Its callers report a failure, and begin the call again (BK4). */
struct s3_limits s3_limits_default(void);
/* For a command, which fails with its call. */
struct s3_limits s3_limits_of_command(void);

/* An attempt that has failed. */
struct s3_setback {
    const struct s3_answer *answer; /* status 0: there was none */
    const char *why;
    uint64_t failing_ms, patience_ms; /* since the first failure; when the call will end */
    bool is_repeated;
};

struct s3_options {
    uv_loop_t *loop;
    struct env *env; /* on that loop */
    struct s3_limits limits;
    /* The store of that name. NOENT: there is none; AGAIN: that is not known yet. */
    enum err (*find)(void *ctx, const char *name, struct s3_store *out);
    /* May be NULL. It may give a put another key for its next attempt, unless that is encrypted. */
    void (*setback)(void *ctx, struct bucket_call *call, const struct s3_setback *setback);
    void *ctx;
};

struct s3 *s3_open(const struct s3_options *options);
/* No call may be under way. done(ctx) runs once, on the loop. */
void s3_close(struct s3 *s3, void (*done)(void *ctx), void *ctx);

struct buckets *s3_buckets(struct s3 *s3);
/* As buckets.begin, but with this store, which is copied, in place of the one that it names. */
void s3_begin(struct s3 *s3, struct bucket_call *call, const struct s3_store *store);

#endif
