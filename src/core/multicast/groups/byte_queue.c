/* SPDX-License-Identifier: MIT
 *
 * byte_queue.c: see byte_queue.h.
 */
#include "core/multicast/groups/byte_queue.h"

#include <stdlib.h>

#include "core/base/assert.h"

#define CAPACITY_MIN   4096u
#define CAPACITY_LARGE (4u << 20)

struct bytes byte_queue_from(const struct byte_queue *queue, size_t offset)
{
    INVARIANT(offset <= queue->len);
    if (!queue->data)
        return bytes_from("");
    return (struct bytes){queue->data + queue->first + offset, queue->len - offset};
}

/* With twice the memory that is needed, each byte is moved a bounded number of times. */
static void resize(struct byte_queue *queue, size_t needed)
{
    if (queue->data && queue->first)
        memmove(queue->data, queue->data + queue->first, queue->len);
    queue->first = 0;
    queue->capacity = 2 * needed > CAPACITY_MIN ? 2 * needed : CAPACITY_MIN;
    queue->data = allocated(realloc(queue->data, queue->capacity));
}

uint8_t *byte_queue_reserve(struct byte_queue *queue, size_t len)
{
    if (!queue->data || queue->first + queue->len + len > queue->capacity)
        resize(queue, queue->len + len);
    return queue->data + queue->first + queue->len;
}

void byte_queue_add(struct byte_queue *queue, struct bytes bytes)
{
    if (bytes.len)
        memcpy(byte_queue_reserve(queue, bytes.len), bytes.data, bytes.len);
    queue->len += bytes.len;
}

void byte_queue_drop(struct byte_queue *queue, size_t len)
{
    INVARIANT(len <= queue->len);
    queue->len -= len;
    queue->first = queue->len ? queue->first + len : 0;
    if (queue->capacity > CAPACITY_LARGE && queue->len < queue->capacity / 8)
        resize(queue, queue->len);
}

void byte_queue_free(struct byte_queue *queue)
{
    free(queue->data);
    *queue = (struct byte_queue){0};
}
