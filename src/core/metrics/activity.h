/* SPDX-License-Identifier: MIT
 *
 * activity.h: what is asked of a volume, and how long it takes: at a mount, as programs see it; at
 * a replica, as clients do.
 *
 * Counting is a few additions for each request. Who asks, and about which files, is looked at only
 * while somebody wants to know (busiest.h).
 */
#ifndef PACTFS_FIGURES_ACTIVITY_H
#define PACTFS_FIGURES_ACTIVITY_H

#include <stdbool.h>

#include "core/base/histogram.h"
#include "core/fs/fs.h"
#include "core/metrics/waits.h"

enum act {
    ACT_LOOKUP,
    ACT_GETATTR,
    ACT_SETATTR,
    ACT_OPEN,
    ACT_READ,
    ACT_WRITE,
    ACT_SYNC,
    ACT_CREATE,
    ACT_REMOVE,
    ACT_RENAME,
    ACT_LIST,
    ACT_XATTR,
    ACT_LOCK,
    ACT_TRANSACTION,
    ACT_COUNT
};
const char *act_name(enum act act); /* "lookup"; static */
bool act_changes(enum act act);     /* what is stored */

/* One request that has ended. */
struct activity_event {
    const struct fs_op *op;
    const struct fs_result *result; /* memory as in fs.h */
    const struct waited *waited;
    enum err err;
    bool sync;    /* it asked for no more than that all is on the disks */
    uint32_t who; /* at a mount: the process; at a replica: the peer */
    uint64_t now_ns, took_ns;
};

struct busiest;

#define ACTIVITY_NAME 64u

/* Zero it to begin; activity_free to end. */
struct activity {
    struct histogram took[ACT_COUNT];
    uint64_t failed; /* ended with an error of disks, of the network, or for want of room */
    uint64_t remote; /* have waited for a replica's answer */
    uint64_t bytes_read, bytes_written;
    uint64_t last_ns; /* `now_ns` of the latest event; 0: there was none */
    uint64_t waited_us[WAIT_COUNT];
    struct busiest *busiest; /* NULL: nobody looks */
    /* What people call `who`, asked for while its request is under way, for busiest. */
    void (*name)(void *ctx, uint32_t who, char name[ACTIVITY_NAME]);
    /* Who hears of requests that take *slow_ns or longer; NULL: nobody. Waiting for a lock that
     * another program holds does not count. */
    const uint64_t *slow_ns;
    void (*slow)(void *ctx, const struct activity_event *event);
    void *ctx;
};

void activity_note(struct activity *activity, const struct activity_event *event);
void activity_free(struct activity *activity);

#endif
