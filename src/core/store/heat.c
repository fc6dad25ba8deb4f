/* SPDX-License-Identifier: MIT
 *
 * heat.c: see heat.h.
 */
#include "core/store/heat.h"

#include "core/store/space.h"

#define MS          UINT64_C(1000000)
#define PATIENCE_MS UINT64_C(300000) /* on an empty disk */
#define COLD_NS     (60000 * MS)
#define FREE_PART   4u /* HT2 */
#define CHEAP       3u /* HT3: bytes freed for each one that is copied */

void heat_note(struct store *store, const struct entry *entry, const struct page *pages,
               uint32_t count)
{
    struct segment *segment = NULL;
    uint64_t now = 0;
    INVARIANT(count <= BLOCK_PAGES);
    for (uint32_t i = 0; i < count && !store->opening; i++) { /* HT4 */
        if (pages[i].state != PAGE_DATA)
            continue;
        if (!segment || segment->number != pages[i].place.segment)
            segment = segments_find(&store->segments, pages[i].place.segment);
        if (!segment)
            continue; /* the index is damaged */
        if (entry->action != WRITE_PAGES) {
            segment->deleted += pages[i].len;
            continue;
        }
        now = now ? now : store->env->ops->mono_ns(store->env);
        segment->overwritten_ns = now;
    }
}

/* How much of the room for dead bytes is unused, in thousandths. */
static uint64_t room_left(const struct store *store)
{
    const uint64_t room = store->space.available / FREE_PART;
    const uint64_t dead = segments_reclaimable(&store->segments);
    return space_is_short(store) || dead >= room ? 0 : (room - dead) / (room / 1000 + 1);
}

bool heat_has_room(const struct store *store)
{
    return room_left(store) > 0;
}

uint64_t heat_patience(const struct store *store)
{
    return store->most ? 0 : PATIENCE_MS * room_left(store) / 1000 * MS;
}

uint64_t heat_waits_until(const struct segment *segment, uint64_t patience)
{
    INVARIANT(patience <= PATIENCE_MS * MS);
    const uint64_t dead = segment_reclaimable(segment);
    if (!patience || !segment->overwritten_ns || !dead || dead >= CHEAP * segment->live ||
        segment->deleted * SEGMENT_WORTH_PART > segment->bytes)
        return 0;
    return segment->overwritten_ns + patience / MS * segment->live / dead * MS;
}

bool heat_is_cold(const struct segment *segment, uint64_t now)
{
    return !segment->overwritten_ns || now - segment->overwritten_ns >= COLD_NS;
}
