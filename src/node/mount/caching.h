/* SPDX-License-Identifier: MIT
 *
 * caching.h: the disk cache of a mount whose contract says access = whole-file (io/cache).
 */
#ifndef PACTFS_NODE_MOUNT_CACHING_H
#define PACTFS_NODE_MOUNT_CACHING_H

#include <jansson.h>

#include "core/client/executor.h"
#include "core/metrics/figures.h"

struct disk;
struct edition_observer;
struct file_cache;
struct mounting;

struct caching {
    struct disk *disk;        /* NULL: the mount has no cache */
    struct file_cache *files; /* between caching_open and caching_close */
    void (*next)(struct mounting *mounting);
};

/* Before the mount's executors are made. False: the size that the user asked for cannot be had, and
 * connection.error says why. */
bool caching_begin(struct mounting *mounting);
/* For file_layers.open_cache: the mounting's cache over `inner`, or `inner` if it has none. */
struct executor *caching_open(void *ctx, struct executor *inner, struct edition_observer *observer);
/* Everything has been written back: downloads in flight are given up, and the connection with them.
 * next(mounting) once, maybe at once. */
void caching_close(struct mounting *mounting, void (*next)(struct mounting *mounting));

/* For `status`; NULL without a cache. */
json_t *caching_json(const struct mounting *mounting);
void caching_figures(const struct mounting *mounting, struct figures *figures,
                     const struct figure_label *labels);

#endif
