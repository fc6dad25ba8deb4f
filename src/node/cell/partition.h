/* SPDX-License-Identifier: MIT
 *
 * partition.h: a net.h around another, for trying out what a cell does when a cable is bad: nothing
 * comes in, nothing goes out, or what goes out does so late (`pactfs demo cut`, `slow`).
 */
#ifndef PACTFS_NODE_CELL_PARTITION_H
#define PACTFS_NODE_CELL_PARTITION_H

#include <sys/queue.h>

#include "core/env/net.h"
#include "core/membership/view.h"
#include "core/registry/records.h"

struct transport;

struct partition {
    struct net net; /* what its users see */
    struct net *inner;
    const struct transport *transport;        /* of `inner` */
    bool deaf, mute;                          /* both: as if the cable had been cut */
    bool nodes_only;                          /* mounts go on hearing it */
    char without[GROUP_MAX][RECORD_NAME_MAX]; /* but those on these machines, which hear nothing */
    uint32_t without_count;
    uint64_t late_ns; /* but not what this node says to itself */
    struct env *env;
    struct env_timer timer;
    STAILQ_HEAD(, partition_held) held;
    size_t held_bytes;
    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *ctx;
    uint64_t dropped;
};

/* `transport` and `env` must outlive it. */
void partition_open(struct partition *partition, struct transport *transport, struct env *env);
/* Forgets what was held back; from now on nothing is. */
void partition_close(struct partition *partition);

#endif
