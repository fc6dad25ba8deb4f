/* SPDX-License-Identifier: MIT
 *
 * attributes.h: what the mount of a cell's volume says about itself and its node, to job workers
 * (io/fuse/volume_attribute.h).
 */
#ifndef PACTFS_NODE_MOUNT_ATTRIBUTES_H
#define PACTFS_NODE_MOUNT_ATTRIBUTES_H

#include "core/jobs/fields.h"
#include "core/labels/labels.h"

/* Zero it to begin. */
struct attributes {
    uint64_t failures; /* changes that were acknowledged and then lost */
    char labels[LABELS_TEXT_MAX + 1];
    uint64_t labels_asked_ns;
};

/* For mount_options; `ctx` is the connection of a struct mounting. */
void attributes_of_state(void *ctx, struct fields *out);
void attributes_of_node(void *ctx, struct fields *out);

#endif
