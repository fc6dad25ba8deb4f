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

/* The updates of one message: so many lacking ones, from the record `first` on. */
struct batch {
    uint32_t first, count;
};

/* Chooses by the lengths, so an update that does not fit is not read. A request that waits for an
 * object begins anew, so all are asked for together. */
static enum err fetch(struct journal *j, struct workspace *ws, const struct past *has,
                      uint32_t most, struct batch *batch)
{
    uint32_t unread = 0;
    size_t bytes = 0;
    for (uint32_t i = batch->first; i < j->count && bytes <= most; i++) {
        if (!is_lacking(j->records[i], has))
            continue;
        const struct object_key key = blob_key(BLOB_UPDATE, j->records[i]->seq);
        struct blob blob;
        enum err err = blob_peek(j, ws, key, 0, &blob);
        if (err == OK && batch->count && bytes + blob.body.len > most)
            break;
        if (err == OK)
            err = blob_want(j, ws, key, &bytes);
        if (err != OK && err != ERR_NEED)
            return err;
        unread += err == ERR_NEED;
        if (++batch->count == UPDATES_MOST || unread == UNREAD_MOST)
            break;
    }
    return unread ? ERR_NEED : OK;
}

enum err journal_give(struct journal *j, struct workspace *ws, const struct past *has,
                      uint32_t most, struct fs_result *result)
{
    struct batch batch = {0};
    *result = (struct fs_result){0};
    while (batch.first < j->count && !is_lacking(j->records[batch.first], has))
        batch.first++;
    enum err err = fetch(j, ws, has, most, &batch);
    if (err != OK)
        return err;
    struct updates updates = {.list = ARENA_ARRAY(&ws->arena, struct bytes, batch.count + 1)};
    for (uint32_t i = batch.first; updates.count < batch.count; i++) {
        struct blob blob;
        INVARIANT(i < j->count);
        if (!is_lacking(j->records[i], has))
            continue;
        err = blob_get(j, ws, blob_key(BLOB_UPDATE, j->records[i]->seq), &blob);
        if (err != OK)
            return err;
        updates.list[updates.count++] = blob.body;
    }
    INVARIANT(updates.count || batch.first == j->count);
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

bool journal_lacks_only_own(const struct journal *j, const struct past *past, uint64_t most,
                            uint64_t *bytes)
{
    *bytes = 0;
    for (uint32_t i = j->count; i-- > 0;) {
        const struct record *record = j->records[i];
        if (!is_lacking(record, past))
            continue;
        *bytes += record->update_bytes;
        if (*bytes > most ||
            (record->id.node >> 16 != j->options.node && record->id.node != DECISION_AUTHOR))
            return false;
    }
    return true;
}
