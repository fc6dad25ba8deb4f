/* SPDX-License-Identifier: MIT
 *
 * salvage.h: the process behind `pactfs salvage`: a read-only mount of stopped replicas. It has no
 * home, log or control socket, and ends with its mount.
 */
#ifndef PACTFS_NODE_SALVAGE_SALVAGE_H
#define PACTFS_NODE_SALVAGE_SALVAGE_H

#include <jansson.h>
#include <stdbool.h>

struct salvage_options {
    const char *const *dirs; /* absolute, as is `mount` */
    unsigned dir_count;
    const char *mount;
    const char *volume; /* name or UUID; or NULL */
    bool rebuild_index;
    /* Runs once and consumes the answer: that of report.h with "mount" and "pid", or a refusal. */
    void (*ready)(void *ctx, json_t *answer);
    void *ctx;
};

/* Returns when the volume is unmounted, after SIGTERM or SIGINT, or after a refusal. */
void salvage_run(const struct salvage_options *options);

/* Unmounts, and waits until the replicas are free. 0, or an errno; ENOENT: `dir`, which is
 * canonical, has no such mount. */
int salvage_unmount(const char *dir, bool force);

#endif
