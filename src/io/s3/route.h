/* SPDX-License-Identifier: MIT
 *
 * route.h: where a store's requests go, and which redirects and region hints change that.
 *
 * Invariants
 *   RT1  A request goes to the endpoint's host, with its scheme. Over https it may also go to
 *        BUCKET.HOST, and from one of Amazon's S3 endpoints to another. Other names below
 *        amazonaws.com belong to Amazon's customers.
 *   RT2  A redirect contributes only its origin: the bucket and the object stay the same.
 *   RT3  A temporary redirect is not remembered.
 */
#ifndef PACTFS_IO_S3_ROUTE_H
#define PACTFS_IO_S3_ROUTE_H

#include "io/s3/answer.h"

#define S3_ROUTES 8u

struct s3_route {
    char origin[S3_TEXT_MAX]; /* http[s]://HOST[:PORT] */
    char region[S3_REGION_MAX];
    bool names_bucket; /* the host does, so the path does not */
    bool temporary;
};

/* The last routes that servers have corrected. Zero it to begin. */
struct s3_routes {
    struct s3_known_route {
        char endpoint[S3_TEXT_MAX], bucket[S3_TEXT_MAX], region[S3_TEXT_MAX];
        struct s3_route route;
    } known[S3_ROUTES];
    uint32_t next;
};

struct s3_route s3_route_find(struct s3_routes *routes, const struct s3_store *store);
/* A request has succeeded on this corrected route. */
void s3_route_remember(struct s3_routes *routes, const struct s3_store *store,
                       const struct s3_route *route);
/* True: the refusal points to another route that is safe, and *route is that now. */
bool s3_route_follow(const struct s3_store *store, const struct s3_answer *answer,
                     struct s3_route *route);

#endif
