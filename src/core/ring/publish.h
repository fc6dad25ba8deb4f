/* SPDX-License-Identifier: MIT
 *
 * publish.h: records beside a member's own, such as forwarding pointers.
 */
#ifndef PACTFS_CORE_RING_PUBLISH_H
#define PACTFS_CORE_RING_PUBLISH_H

#include "core/ring/ring.h"

/* The member stores the record, and soon hands it to the owners of its key, which keep it until it
 * expires. False: it has expired, or the member has no capacity. After the first ring_tick. */
bool ring_publish(struct ring *ring, const struct ring_record *record);

#endif
