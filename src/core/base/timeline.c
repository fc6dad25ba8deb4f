/* SPDX-License-Identifier: MIT
 *
 * timeline.c: see timeline.h.
 */
#include "core/base/timeline.h"

#include <string.h>

#include "core/base/assert.h"

/* TL2 */
static bool is_sound(const struct ancestry *ancestry)
{
    if (ancestry->count > ANCESTRY_MAX)
        return false;
    for (uint32_t i = 0; i < ancestry->count; i++) {
        const struct timeline *t = &ancestry->timelines[i];
        if (!t->id || (i + 1 < ancestry->count && (t->parent != t[1].id || t->fork < t[1].fork)))
            return false;
    }
    return true;
}

/* How many of the newest timelines have no change up to this offset. */
static uint32_t count_later(const struct ancestry *ancestry, uint64_t offset)
{
    uint32_t later = 0;
    INVARIANT(is_sound(ancestry));
    while (later < ancestry->count && ancestry->timelines[later].fork >= offset)
        later++;
    return later;
}

/* --- comparing --- */

/* The changes of a position: for each of its timelines, newest first, the last offset there. */
struct path {
    uint32_t count;
    struct stretch {
        uint64_t timeline, end;
    } stretches[ANCESTRY_MAX + 1];
};

static void trace(struct timeline_position position, struct path *path)
{
    const struct ancestry *ancestry = position.ancestry;
    uint64_t end = position.offset;
    path->count = 0;
    for (uint32_t i = count_later(ancestry, end); i < ancestry->count; i++) {
        path->stretches[path->count++] = (struct stretch){ancestry->timelines[i].id, end};
        end = ancestry->timelines[i].fork;
    }
    /* Before the oldest fork, the parent's own beginning is not known: TL3. */
    const struct timeline *oldest = &ancestry->timelines[ancestry->count ? ancestry->count - 1 : 0];
    if (ancestry->count && oldest->parent && end == oldest->fork)
        path->stretches[path->count++] = (struct stretch){oldest->parent, end};
    INVARIANT(!path->count || path->stretches[0].end == position.offset);
}

uint64_t timeline_of(struct timeline_position position)
{
    struct path path;
    trace(position, &path);
    return path.count ? path.stretches[0].timeline : 0;
}

/* The last offset that both have. False: they have no known timeline in common. */
static bool find_common(struct timeline_position a, struct timeline_position b, uint64_t *common)
{
    struct path of_a, of_b;
    trace(a, &of_a);
    trace(b, &of_b);
    for (const struct stretch *x = of_a.stretches; x < of_a.stretches + of_a.count; x++)
        for (const struct stretch *y = of_b.stretches; y < of_b.stretches + of_b.count; y++)
            if (x->timeline == y->timeline) {
                *common = x->end < y->end ? x->end : y->end;
                return true;
            }
    return false;
}

enum timeline_relation timeline_compare(struct timeline_position a, struct timeline_position b)
{
    uint64_t common;
    if (!find_common(a, b, &common))
        return TIMELINE_UNKNOWN; /* TL3 */
    INVARIANT(common <= a.offset && common <= b.offset);
    if (a.offset == common)
        return b.offset == common ? TIMELINE_EQUAL : TIMELINE_ANCESTOR; /* TL1 */
    return b.offset == common ? TIMELINE_DESCENDANT : TIMELINE_FORKED;
}

uint64_t timeline_fork(struct timeline_position a, struct timeline_position b)
{
    uint64_t common = 0;
    const bool found = find_common(a, b, &common);
    INVARIANT(found);
    return common;
}

/* --- forking --- */

void ancestry_fork(struct ancestry *ancestry, uint64_t fork, uint64_t random)
{
    const uint64_t parent = timeline_of((struct timeline_position){ancestry, fork});
    const uint32_t later = count_later(ancestry, fork);
    uint32_t kept = ancestry->count - later;
    if (kept == ANCESTRY_MAX)
        kept--;
    memmove(ancestry->timelines + 1, ancestry->timelines + later, kept * sizeof(struct timeline));
    ancestry->timelines[0] = (struct timeline){random ? random : 1, parent, fork};
    ancestry->count = kept + 1;
    INVARIANT(is_sound(ancestry));
}

/* --- encoding: the count, each identifier and fork, and the oldest timeline's parent --- */

struct bytes ancestry_encode(const struct ancestry *ancestry, uint8_t out[ANCESTRY_BYTES])
{
    struct cursor c = cursor_over(out, ANCESTRY_BYTES);
    INVARIANT(is_sound(ancestry));
    put_u8(&c, (uint8_t)ancestry->count);
    for (uint32_t i = 0; i < ancestry->count; i++) {
        put_u64(&c, ancestry->timelines[i].id);
        put_u64(&c, ancestry->timelines[i].fork);
    }
    if (ancestry->count)
        put_u64(&c, ancestry->timelines[ancestry->count - 1].parent);
    INVARIANT(!c.bad);
    return (struct bytes){out, ANCESTRY_BYTES - cursor_left(&c)};
}

bool ancestry_decode(struct bytes bytes, struct ancestry *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    *out = (struct ancestry){.count = get_u8(&c)};
    uint64_t id = out->count ? get_u64(&c) : 0;
    for (uint32_t i = 0; i < out->count && i < ANCESTRY_MAX; i++) {
        out->timelines[i].id = id;
        out->timelines[i].fork = get_u64(&c);
        id = out->timelines[i].parent = get_u64(&c);
    }
    if (!c.bad && is_sound(out))
        return true;
    *out = (struct ancestry){0};
    return false;
}
