/* SPDX-License-Identifier: MIT
 *
 * travellers.c: see travellers.h.
 */
#include "core/replica/reconcile/travellers.h"

#define GONE 1u

struct traveller traveller_of(const struct trace *trace)
{
    struct traveller t = {.node = trace->when.node,
                          .id = trace->other.time,
                          .taken = trace->ino,
                          .seen = trace->dir,
                          .heard = trace->when.time,
                          .gone = trace->fate == GONE,
                          .name = trace->name};
    t.since = t.seen ? trace->order : 0; /* who never said it has the same place twice there */
    return t;
}

enum err traveller_get(struct workspace *ws, uint32_t node, struct traveller *out)
{
    struct trace trace;
    enum err err = trace_get(ws, 0, TRACE_MACHINE | node, &trace);
    *out = traveller_of(&trace);
    out->node = node;
    return err;
}

void traveller_put(struct workspace *ws, const struct traveller *traveller)
{
    const struct trace trace = {.when = {traveller->heard, traveller->node},
                                .order = traveller->seen ? traveller->since : traveller->heard,
                                .ino = traveller->taken,
                                .dir = traveller->seen,
                                .fate = traveller->gone ? GONE : 0,
                                .other = {traveller->id, 0},
                                .name = traveller->name};
    trace_put(ws, 0, TRACE_MACHINE | traveller->node, &trace);
}

enum err travellers_any(struct workspace *ws, bool *any)
{
    struct trace_list all;
    enum err err = trace_each(ws, 0, TRACE_MACHINE, &all);
    *any = false;
    for (uint32_t i = 0; err == OK && i < all.count; i++)
        *any |= !traveller_of(&all.traces[i]).gone;
    return err;
}
