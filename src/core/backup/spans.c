/* SPDX-License-Identifier: MIT
 *
 * spans.c: see spans.h.
 */
#include "core/backup/spans.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

void spans_add(struct spans *spans, uint64_t from, uint64_t to)
{
    struct span *last = spans->count > spans->first ? &spans->list[spans->count - 1] : NULL;
    INVARIANT(from <= to && (!last || last->to <= from)); /* SP1 */
    INVARIANT(spans->before == 0);
    if (from == to)
        return;
    if (last && last->to == from) {
        last->to = to;
        return;
    }
    spans->list = grow(spans->list, spans->count, &spans->room, sizeof *spans->list);
    spans->list[spans->count++] = (struct span){from, to};
}

/* Afterwards `first` is the first that ends behind `from`. */
static void move_gap(struct spans *spans, uint64_t from)
{
    struct span *list = spans->list;
    INVARIANT(spans->before <= spans->first && spans->first <= spans->count);
    while (spans->before > 0 && list[spans->before - 1].to > from)
        list[--spans->first] = list[--spans->before];
    while (spans->first < spans->count && list[spans->first].to <= from)
        list[spans->before++] = list[spans->first++];
}

/* Makes room for as many spans as it has to move. */
static void open_gap(struct spans *spans)
{
    const uint32_t behind = spans->count - spans->first;
    INVARIANT(spans->before == spans->first && behind > 0);
    for (uint32_t i = 0; i < behind; i++) {
        spans->list = grow(spans->list, spans->count, &spans->room, sizeof *spans->list);
        spans->list[spans->count++] = spans->list[spans->first++];
    }
}

bool spans_take(struct spans *spans, uint64_t from, uint64_t to, struct span *part)
{
    move_gap(spans, from);
    if (spans->first == spans->count || spans->list[spans->first].from >= to || from >= to)
        return false;
    const struct span span = spans->list[spans->first];
    part->from = span.from > from ? span.from : from;
    part->to = span.to < to ? span.to : to;
    if (part->to == span.to)
        spans->first++;
    else
        spans->list[spans->first].from = part->to;
    if (part->from == span.from)
        return true;
    if (spans->before == spans->first)
        open_gap(spans);
    spans->list[spans->before++] = (struct span){span.from, part->from};
    return true;
}

void spans_clear(struct spans *spans)
{
    spans->before = spans->first = spans->count = 0;
}

void spans_free(struct spans *spans)
{
    free(spans->list);
    *spans = (struct spans){0};
}
