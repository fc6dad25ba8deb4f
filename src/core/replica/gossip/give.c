/* SPDX-License-Identifier: MIT
 *
 * give.c: the updates that another replica lacks.
 */
#include "core/replica/gossip/private.h"

#define UNREAD_MOST 256u /* updates of unknown length that are asked for at once */

static bool is_lacking(const struct record *record, const struct past *has)
{
    return !record->plan.fresh && !past_has(has, record->id);
}

/* Whoever waits for an object begins anew, so the updates of one message are asked for together. */
static enum err fetch(struct journal *j, struct workspace *ws, const struct past *has,
                      uint32_t first, uint32_t most)
{
    uint32_t count = 0, unread = 0;
    size_t bytes = 0;
    for (uint32_t i = first; i < j->count && bytes <= most; i++) {
        if (!is_lacking(j->records[i], has))
            continue;
        enum err err = blob_want(j, ws, blob_key(BLOB_UPDATE, j->records[i]->seq), &bytes);
        if (err != OK && err != ERR_NEED)
            return err;
        unread += err == ERR_NEED;
        if (++count == UPDATES_MOST || unread == UNREAD_MOST)
            break;
    }
    return unread ? ERR_NEED : OK;
}

enum err journal_give(struct journal *j, struct workspace *ws, const struct past *has,
                      uint32_t most, struct fs_result *result)
{
    uint32_t first = 0;
    size_t bytes = 0;
    *result = (struct fs_result){0};
    while (first < j->count && !is_lacking(j->records[first], has))
        first++;
    enum err err = fetch(j, ws, has, first, most);
    if (err != OK)
        return err;
    struct updates updates = {.list = ARENA_ARRAY(&ws->arena, struct bytes, UPDATES_MOST)};
    for (uint32_t i = first; i < j->count && updates.count < UPDATES_MOST; i++) {
        struct blob blob;
        if (!is_lacking(j->records[i], has))
            continue;
        err = blob_get(j, ws, blob_key(BLOB_UPDATE, j->records[i]->seq), &blob);
        if (err != OK)
            return err;
        if (updates.count && bytes + blob.body.len > most)
            break;
        bytes += blob.body.len;
        updates.list[updates.count++] = blob.body;
    }
    INVARIANT(updates.count || first == j->count);
    result->value = updates_pack(&updates, &ws->arena);
    result->update_count = updates.count;
    return OK;
}

uint32_t journal_lacks(const struct journal *j, const struct past *past, uint32_t node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < j->count; i++) {
        const struct record *record = j->records[i];
        count += (!node || record->id.node >> 16 == node) && is_lacking(record, past);
    }
    return count;
}
