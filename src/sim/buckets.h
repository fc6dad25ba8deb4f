/* SPDX-License-Identifier: MIT
 *
 * buckets.h: simulated S3 stores, for core/chunk/cold/bucket.h. All stores share one list of
 * objects, which outlives the nodes. Calls take time, a listing has two keys on a page, and a call
 * that fails may have taken effect.
 */
#ifndef PACTFS_SIM_BUCKETS_H
#define PACTFS_SIM_BUCKETS_H

#include "core/chunk/cold/bucket.h"

struct sim_object {
    char store[COLD_STORE_MAX], key[BUCKET_KEY_MAX];
    uint8_t *data;
    size_t len;
};

/* Zero it to begin. Tests may change the faults, and the objects' bytes, at any time. */
struct sim_s3 {
    struct sim_object *objects; /* in the order of keys */
    uint32_t count, room;
    uint32_t fail_per_mille; /* of the calls end with TIMEOUT */
    bool cuts_listings;      /* every page but the first does */
    bool fails_gets;         /* every get does */
    bool forgets;            /* a put is answered OK, and stores nothing */
};

void sim_s3_put(struct sim_s3 *s3, const char *store, const char *key, struct bytes data);
void sim_s3_delete(struct sim_s3 *s3, const char *store, const char *key);
/* NULL: there is none. Valid until the objects change. */
struct sim_object *sim_s3_find(const struct sim_s3 *s3, const char *store, const char *key);
void sim_s3_free(struct sim_s3 *s3);

/* What one process sees of them. */
struct sim_buckets {
    struct buckets buckets;
    struct sim_s3 *s3;
    struct env *env;
};
struct buckets *sim_buckets_init(struct sim_buckets *view, struct sim_s3 *s3, struct env *env);

#endif
