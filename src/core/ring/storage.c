/* SPDX-License-Identifier: MIT
 *
 * storage.c: the records that a member stores. Each holder regularly stores a record at its current
 * owners again, so a record outlives its cell, and follows the ring's changes. See ring.h.
 */
#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/ring/private.h"

#define REPUBLISH_MS 300000u
#define OWN_MS       60000u /* the cell's own record: all its holders may have failed at once */
#define RETRY_MS     5000u
#define SETTLE_MS    2000u /* for a change of neighbours to reach the successor lists */
#define SKEW_S       86400 /* between clocks */

static struct ring_stored *find(const struct ring *ring, uint64_t key)
{
    for (uint32_t i = 0; i < ring->stored_count; i++)
        if (ring->stored[i].record.key == key)
            return &ring->stored[i];
    return NULL;
}

static void drop(struct ring *ring, struct ring_stored *stored)
{
    INVARIANT(stored->record.expires <= ring->wall_s ||
              (ring->publishing.replicas == RING_REPLICAS && !ring->stored_here)); /* RG5 */
    memmove(stored, &ring->stored[--ring->stored_count], sizeof *stored);
}

const struct ring_record *storage_get(const struct ring *ring, uint64_t key)
{
    const struct ring_stored *stored = find(ring, key);
    return stored && stored->record.expires > ring->wall_s ? &stored->record : NULL;
}

bool storage_put(struct ring *ring, const struct ring_record *record)
{
    struct ring_stored *stored = find(ring, record->key);
    if (!record->len || record->expires <= ring->wall_s ||
        record->expires > ring->wall_s + RING_LIFETIME_S + SKEW_S ||
        (!stored && ring->stored_count == RING_STORED))
        return false;
    if (!stored) {
        ring->stored = grow(ring->stored, ring->stored_count, &ring->stored_room, sizeof *stored);
        ring->stored[ring->stored_count++] =
            (struct ring_stored){*record, ring_after(ring, REPUBLISH_MS)};
    } else if (record->number > stored->record.number) { /* RR3 */
        stored->record = *record;
    }
    return true;
}

void storage_recheck(struct ring *ring)
{
    ring_hasten(ring, &ring->publish_ms, SETTLE_MS);
    for (uint32_t i = 0; i < ring->stored_count; i++)
        ring_hasten(ring, &ring->stored[i].due_ms, SETTLE_MS);
}

/* --- publishing --- */

static void published(struct ring *ring)
{
    const struct ring_lookup *lookup = &ring->publishing;
    struct ring_stored *stored = find(ring, lookup->key);
    bool complete = lookup->replicas == RING_REPLICAS;
    bool small = lookup->replicas > ring->successor_count;
    if (ring->publishing_self && lookup->record.number == ring->self.number)
        ring->replicas = lookup->replicas;
    if (!complete && !small && (ring->publishing_self || stored))
        ring_hasten(ring, ring->publishing_self ? &ring->publish_ms : &stored->due_ms, RETRY_MS);
    if (complete && stored && !ring->stored_here && stored->record.number <= lookup->record.number)
        drop(ring, stored); /* RG5 */
}

static void continue_publishing(struct ring *ring)
{
    struct ring_message request, reply;
    const struct ring_record *to;
    while ((to = ring_lookup_next(&ring->publishing, &request)) &&
           to->member == ring->self.member) {
        INVARIANT(request.kind == RING_PUT); /* RL1: the lookup began here */
        ring->stored_here = true;
        ring_answer(ring, &request, &reply);
        ring_lookup_reply(&ring->publishing, &reply);
    }
    if (to)
        ring_call(ring, RING_PUBLISHING, to, &request);
    else
        published(ring);
}

static void publish(struct ring *ring, const struct ring_record *record, uint64_t *due_ms)
{
    INVARIANT(ring->joined && !ring->calls[RING_PUBLISHING].waiting); /* RG6 */
    ring->publishing_self = record == &ring->self;
    *due_ms = ring_after(ring, ring->publishing_self ? OWN_MS : REPUBLISH_MS);
    ring->stored_here = false;
    routing_begin(ring, &ring->publishing, RING_PUT, record->key);
    ring->publishing.record = *record;
    continue_publishing(ring);
}

void storage_tick(struct ring *ring)
{
    struct ring_stored *next = NULL;
    if (ring->calls[RING_PUBLISHING].waiting)
        return;
    for (uint32_t i = ring->stored_count; i-- > 0;)
        if (ring->stored[i].record.expires <= ring->wall_s)
            drop(ring, &ring->stored[i]); /* RG5 */
    for (uint32_t i = 0; i < ring->stored_count; i++)
        if (!next || ring->stored[i].due_ms < next->due_ms)
            next = &ring->stored[i];
    if (ring->now_ms >= ring->publish_ms)
        publish(ring, &ring->self, &ring->publish_ms);
    else if (next && ring->now_ms >= next->due_ms)
        publish(ring, &next->record, &next->due_ms);
}

void storage_reply(struct ring *ring, const struct ring_message *reply)
{
    ring_lookup_reply(&ring->publishing, reply);
    continue_publishing(ring);
}
