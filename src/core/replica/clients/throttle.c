/* SPDX-License-Identifier: MIT
 *
 * throttle.c: see throttle.h.
 */
#include "core/replica/clients/throttle.h"

#include "core/base/assert.h"

#define LIMIT_MOST (16u << 20)
#define LIMIT_STEP (128u << 10)

/* WT4 */
static bool has_limit(const struct throttle *t, uint64_t now_ns)
{
    return t->limit && now_ns - t->adjusted_ns < THROTTLE_LASTS_NS;
}

bool throttle_admits(const struct throttle *t, uint64_t now_ns)
{
    INVARIANT(!t->limit || t->limit >= THROTTLE_LEAST); /* WT1 */
    return !has_limit(t, now_ns) || t->backlog < t->limit;
}

void throttle_logged(struct throttle *t, const struct throttled_write *write)
{
    const bool full = t->count == THROTTLE_WRITES;
    t->count += !full;
    struct throttled_write *last = &t->writes[(t->first + t->count - 1) % THROTTLE_WRITES];
    const uint64_t earlier = full ? last->bytes : 0;
    *last = *write;
    last->bytes += earlier;
    t->backlog += write->bytes;
}

bool throttle_stable(struct throttle *t, struct stamp stable)
{
    const uint64_t before = t->backlog;
    for (; t->count && stamp_compare(t->writes[t->first].stamp, stable) <= 0; t->count--) {
        t->backlog -= t->writes[t->first].bytes;
        t->first = (t->first + 1) % THROTTLE_WRITES;
    }
    INVARIANT((t->count == 0) == (t->backlog == 0));
    return t->backlog < before && t->backlog < t->limit;
}

struct throttle_probe throttle_probe(const struct throttle *t, uint64_t session, uint64_t now_ns)
{
    for (uint32_t i = 0; i < t->count; i++)
        if (t->writes[(t->first + i) % THROTTLE_WRITES].session == session) /* WT3 */
            return (struct throttle_probe){0};
    return (struct throttle_probe){t->count ? PROBE_LOADED : PROBE_IDLE, now_ns};
}

/* WT2 */
static void adjust(struct throttle *t, uint64_t took_ns, uint64_t now_ns)
{
    uint64_t limit = has_limit(t, now_ns) ? t->limit : LIMIT_MOST;
    limit = took_ns > 2 * t->idle_ns ? limit / 2 : limit + LIMIT_STEP;
    t->limit = limit < THROTTLE_LEAST ? THROTTLE_LEAST : limit < LIMIT_MOST ? limit : LIMIT_MOST;
    t->adjusted_ns = now_ns;
}

void throttle_answered(struct throttle *t, struct throttle_probe probe, uint64_t now_ns)
{
    const uint64_t took_ns = now_ns - probe.began_ns;
    if (probe.kind == PROBE_IDLE && t->count == 0) /* else it has shared a sync with a large one */
        t->idle_ns = t->idle_ns ? (7 * t->idle_ns + took_ns) / 8 : took_ns;
    else if (probe.kind != PROBE_UNUSED && probe.began_ns >= t->adjusted_ns)
        adjust(t, took_ns, now_ns);
}
