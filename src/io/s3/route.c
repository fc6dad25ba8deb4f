/* SPDX-License-Identifier: MIT
 *
 * route.c: see route.h.
 */
#include "io/s3/route.h"

#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"

#define HTTPS  "https://"
#define AMAZON ".amazonaws.com"
#define LABEL  "abcdefghijklmnopqrstuvwxyz0123456789-"

/* --- remembering --- */

static struct s3_known_route *known_route(struct s3_routes *routes, const struct s3_store *store)
{
    for (struct s3_known_route *k = routes->known; k < routes->known + S3_ROUTES; k++)
        if (strcmp(k->endpoint, store->endpoint) == 0 && strcmp(k->bucket, store->bucket) == 0 &&
            strcmp(k->region, store->region) == 0)
            return k;
    return NULL;
}

struct s3_route s3_route_find(struct s3_routes *routes, const struct s3_store *store)
{
    const struct s3_known_route *known = known_route(routes, store);
    struct s3_route route = {.temporary = false};
    INVARIANT(s3_region_sound(store->region));
    memcpy(route.origin, store->endpoint, sizeof route.origin);
    memcpy(route.region, store->region, sizeof route.region);
    return known ? known->route : route;
}

void s3_route_remember(struct s3_routes *routes, const struct s3_store *store,
                       const struct s3_route *route)
{
    struct s3_known_route *known = known_route(routes, store);
    if (route->temporary) /* RT3 */
        return;
    if (!known)
        known = &routes->known[routes->next++ % S3_ROUTES];
    memcpy(known->endpoint, store->endpoint, sizeof known->endpoint);
    memcpy(known->bucket, store->bucket, sizeof known->bucket);
    memcpy(known->region, store->region, sizeof known->region);
    known->route = *route;
}

/* --- following --- */

/* The rest of the text; "": it does not begin so. */
static const char *after(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : "";
}

/* s3.amazonaws.com, s3.REGION.amazonaws.com or s3-REGION.amazonaws.com. */
static bool is_amazon(const char *host)
{
    const char *rest = after(host, "s3");
    if (*rest != '.' && *rest != '-')
        return false;
    return strcmp(rest, AMAZON) == 0 || strcmp(rest + 1 + strspn(rest + 1, LABEL), AMAZON) == 0;
}

/* Of the scheme and the host, without the port. */
static size_t host_end(const char *origin)
{
    size_t start = strcspn(origin, "/") + 2;
    return start + strcspn(origin + start, origin[start] == '[' ? "]" : ":");
}

/* RT1 */
static bool is_safe(const struct s3_store *store, const char *origin, bool *names_bucket)
{
    const char *own = after(store->endpoint, HTTPS), *host = after(origin, HTTPS);
    const char *parent = after(after(host, store->bucket), ".");
    size_t len = host_end(origin);
    *names_bucket = false;
    if (len == host_end(store->endpoint) && strncmp(origin, store->endpoint, len) == 0)
        return true;
    if (is_amazon(own) && is_amazon(host))
        return true;
    *names_bucket = true;
    return own[0] && (strcmp(parent, own) == 0 || (is_amazon(own) && is_amazon(parent)));
}

bool s3_route_follow(const struct s3_store *store, const struct s3_answer *answer,
                     struct s3_route *route)
{
    struct s3_route next = *route;
    bool other_region = answer->region[0] && strcmp(answer->region, route->region) != 0;
    if (other_region)
        memcpy(next.region, answer->region, sizeof next.region);
    if (answer->status == 307) {
        if (!answer->origin[0] || !is_safe(store, answer->origin, &next.names_bucket))
            return false;
        memcpy(next.origin, answer->origin, sizeof next.origin);
        next.temporary = true;
    } else if (is_amazon(after(store->endpoint, HTTPS)) && answer->region[0] &&
               (answer->status == 301 || (answer->status == 400 && other_region))) {
        snprintf(next.origin, sizeof next.origin, HTTPS "s3.%s" AMAZON, answer->region);
        next.temporary = false;
        if (!is_safe(store, next.origin, &next.names_bucket))
            return false;
    } else if (answer->status != 400) {
        return false;
    }
    if (!other_region && strcmp(next.origin, route->origin) == 0)
        return false;
    *route = next;
    return true;
}
