/* SPDX-License-Identifier: MIT
 *
 * ws_copy.c: what is in one workspace, or a part of it, goes on in another.
 */
#include "core/txn/ws_private.h"

void ws_write(struct workspace *to, const struct write *write, bool lasts)
{
    switch (write->action) {
    case WRITE_PUT:
        ws_put(to, write->key, write->value);
        break;
    case WRITE_DELETE:
        ws_delete(to, write->key);
        break;
    case WRITE_PAGES:
        if (lasts && !write->owner)
            ws_write_pages_arena(to, write->key, write->first_page, write->value);
        else
            ws_write_pages(to, write->key, write->first_page, write->value, write->owner);
        break;
    case WRITE_PUNCH:
        ws_punch(to, write->key, write->first_page, write->pages);
        break;
    case WRITE_ELSEWHERE:
        INVARIANT(false);
    }
}

void ws_copy(struct workspace *to, struct workspace *from,
             bool (*stays)(void *ctx, const struct object_key *key), void *ctx)
{
    INVARIANT(to->object_count == 0 && from->need_count == 0);
    for (const struct ws_scan_entry *e = from->scans; e; e = e->next)
        if (stays(ctx, &e->range.key))
            ws_supply_scan(to, &e->range, e->found.found, e->found.count, e->found.more);
    for (const struct ws_object *o = from->first; o; o = o->next) {
        if (!o->supplied || !stays(ctx, &o->key))
            continue;
        ws_supply(to, o->key, &o->base);
        ws_object_at(to, o->key)->read = o->read;
    }
    struct write_set writes = ws_write_set(from);
    for (size_t i = 0; i < writes.count; i++)
        if (stays(ctx, &writes.items[i].key))
            ws_write(to, &writes.items[i], false);
}

bool ws_narrow_needs(struct workspace *ws, bool (*is)(void *ctx, const struct object_key *key),
                     void *ctx)
{
    uint32_t kept = 0;
    bool first = is(ctx, &ws->needs[0].key);
    for (uint32_t i = 0; i < ws->need_count; i++) {
        const struct ws_need *need = &ws->needs[i];
        struct ws_object *object =
            need->type == WS_NEED_SCAN ? NULL : ws_object_find(ws, &need->key);
        if (is(ctx, &need->key) == first) {
            ws->needs[kept++] = *need;
        } else if (object) {
            object->wanted = false;
            if (object->block)
                object->block->wanted = 0;
        }
    }
    ws->need_count = kept;
    return first;
}
