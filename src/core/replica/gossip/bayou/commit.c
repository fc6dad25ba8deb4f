/* SPDX-License-Identifier: MIT
 *
 * commit.c: each decision gives the updates that it has among its causes their final places (LZ7).
 * Tentative and committed updates, and what becomes of those that were in another order before, are
 * as in Terry et al. 1995, section 5; there one replica commits them, here more than half do.
 */
#include <string.h>

#include "core/replica/gossip/private.h"

int record_order(const struct record *a, const struct record *b)
{
    uint64_t x = a->plan.number - 1, y = b->plan.number - 1; /* none: the last */
    return x != y ? (x < y ? -1 : 1) : stamp_compare(a->id, b->id);
}

/* The first without a number. */
static uint32_t first_tentative(const struct journal *j)
{
    uint32_t at = j->count;
    while (at > 0 && !j->records[at - 1]->plan.number)
        at--;
    return at;
}

/* The first of them that is a decision. */
static uint32_t next_decision(const struct journal *j, uint32_t from)
{
    while (from < j->count && j->records[from]->id.node != DECISION_AUTHOR)
        from++;
    return from;
}

/* It gets the place `to`, behind all that have their final ones. */
static void give_place(struct journal *j, struct workspace *ws, uint32_t from, uint32_t to)
{
    struct record *record = j->records[from];
    uint8_t value[8] = {0};
    struct cursor c = cursor_over(value, sizeof value);
    memmove(j->records + to + 1, j->records + to, (from - to) * sizeof *j->records);
    j->records[to] = record;
    if (!record->plan.applied)
        j->low = to < j->low ? to : j->low;
    plan_record(j, record);
    record->plan.number = j->plan.numbered + !MUTANT(lazy_order_changes);
    put_u64(&c, record->plan.number);
    ws_put(ws, blob_key(BLOB_NUMBER, record->seq), (struct bytes){value, sizeof value});
}

/* The causes of the decision at `last`, and itself, get the places from `to` on. */
static enum err give_places(struct journal *j, struct workspace *ws, uint32_t last, bool *all)
{
    struct update update;
    struct blob blob;
    enum err err = blob_get(j, ws, blob_key(BLOB_UPDATE, j->records[last]->seq), &blob);
    if (err == OK && update_unpack(blob.body, &ws->arena, &update) != OK)
        err = ERR_CORRUPT;
    for (uint32_t at = first_tentative(j), to = at; err == OK && at <= last; at++) {
        const struct record *record = j->records[at];
        if (at != last && !past_has(&update.past, record->id))
            continue;
        if (at != to && record->plan.applied)
            err = undo_with_later(j, ws, at, all);
        if (err != OK || !*all)
            return err;
        give_place(j, ws, at, to++);
    }
    return err;
}

enum err commit_decided(struct journal *j, struct workspace *ws, bool *more)
{
    while (j->options.commits) {
        uint32_t last = next_decision(j, first_tentative(j));
        bool all = true;
        if (last == j->count)
            return OK;
        enum err err = give_places(j, ws, last, &all);
        *more = !all;
        if (err != OK || !all)
            return err;
        j->plan.numbered++;
    }
    return OK;
}
