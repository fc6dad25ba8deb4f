/* SPDX-License-Identifier: MIT
 *
 * top.h: the answer to {"request": "top"}, at mounts and at nodes: who uses a volume, which files
 * are busiest, how slow it is, during the last seconds.
 *
 *   {"ok": true, "volumes": [{
 *       "volume": name, "at": where it is mounted, or the node of its primary, "mounted": bool,
 *       "seconds": length of the time that is told about,
 *       "operations": n, "median_us", "slow_us": 99 of 100 took no longer, "longest_us",
 *       "read_bytes", "written_bytes", "kinds": {"lookup": n, ...},
 *       "users": [{"who", "uid", "count": processes or connections of this name,
 *                  "operations", "took_us": together, "longest_us", ...}],
 *       "files": [{"inode", "path"?, "process"?, "generation"?: of its handle, likewise}]}]}
 *
 * Of a mount there is also, at any time, what has no answer yet: "running": n, "oldest_us", and
 * "awaits": what most of them wait for, in words.
 *
 * The first question begins the looking. Then, and for BUSIEST_NS, a volume has "wait_ms" in place
 * of all but its name: ask again after that.
 */
#ifndef PACTFS_NODE_FIGURES_TOP_H
#define PACTFS_NODE_FIGURES_TOP_H

#include <jansson.h>

#include "core/metrics/busiest.h"
#include "io/fuse/mount.h"

struct top_volume {
    const char *volume, *at;
    bool mounted; /* who uses it are processes here, else machines */
    bool alone;   /* the kernel can be asked for names without waiting for other machines */
    struct activity *activity;
    uint64_t now_ns;           /* as activity_event has it */
    const struct mount *mount; /* or NULL */
};
json_t *top_volume_json(const struct top_volume *top);
/* An answer about one volume. */
json_t *top_answer(const struct top_volume *top);

#endif
