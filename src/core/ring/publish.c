/* SPDX-License-Identifier: MIT
 *
 * publish.c: see publish.h.
 */
#include "core/ring/publish.h"

#include "core/ring/private.h"

bool ring_publish(struct ring *ring, const struct ring_record *record)
{
    if (!storage_put(ring, record))
        return false;
    for (uint32_t i = 0; i < ring->stored_count; i++)
        if (ring->stored[i].record.key == record->key)
            ring->stored[i].due_ms = ring->now_ms;
    return true;
}
