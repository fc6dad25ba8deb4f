/* SPDX-License-Identifier: MIT
 *
 * byte_queue.h: a first-in, first-out queue of bytes in contiguous memory. Zero it to begin.
 */
#ifndef PACTFS_GROUPS_BYTE_QUEUE_H
#define PACTFS_GROUPS_BYTE_QUEUE_H

#include "core/base/bytes.h"

struct byte_queue {
    uint8_t *data;
    size_t first, len, capacity;
};

/* The queued bytes from `offset` on, which is at most `len`. Valid until the queue changes. */
struct bytes byte_queue_from(const struct byte_queue *queue, size_t offset);
/* Memory for `len` more bytes. The caller adds to queue->len as many as it has written. */
uint8_t *byte_queue_reserve(struct byte_queue *queue, size_t len);
void byte_queue_add(struct byte_queue *queue, struct bytes bytes);
/* Removes the first `len` bytes. A large queue that has become small returns its memory. */
void byte_queue_drop(struct byte_queue *queue, size_t len);
void byte_queue_free(struct byte_queue *queue); /* it is empty afterwards */

#endif
