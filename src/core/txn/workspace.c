/* SPDX-License-Identifier: MIT
 *
 * workspace.c: the objects of a workspace: finding, supplying, reading them, and noting what is
 * missing.
 */
#include "core/txn/workspace.h"

#include <stdlib.h>
#include <string.h>

#include "core/txn/ws_private.h"

#define TABLE_MIN 128u
#define TABLE_KEEP \
    2048u /* a larger table is given back by ws_reset: clearing it would cost more \
                          */
#define NEEDS_MIN 32u

static const uint8_t zero_page[PAGE_BYTES];

static void table_new(struct workspace *ws, uint32_t size)
{
    ws->table = allocated(calloc(size, sizeof(struct ws_object *)));
    ws->table_size = size;
}

void ws_init(struct workspace *ws)
{
    memset(ws, 0, sizeof *ws);
    arena_init(&ws->arena);
    table_new(ws, TABLE_MIN);
    ws->needs = allocated(malloc(NEEDS_MIN * sizeof(struct ws_need)));
    ws->need_room = NEEDS_MIN;
}

static void drop_owners(struct workspace *ws)
{
    for (struct ws_write *w = ws->writes; w; w = w->older)
        shared_unref(w->owner);
    ws->writes = NULL;
}

static void table_clear(struct workspace *ws)
{
    if (ws->table_size > TABLE_KEEP) {
        free(ws->table);
        table_new(ws, TABLE_MIN);
    } else if (ws->object_count) {
        memset(ws->table, 0, ws->table_size * sizeof(struct ws_object *));
    }
    ws->object_count = 0;
    ws->first = ws->last = NULL;
}

void ws_reset(struct workspace *ws)
{
    drop_owners(ws);
    table_clear(ws);
    ws->need_count = 0;
    ws->scans = NULL;
    ws->serial = 0;
    ws->bytes = 0;
    arena_reset(&ws->arena);
}

void ws_free(struct workspace *ws)
{
    drop_owners(ws);
    free(ws->table);
    free(ws->needs);
    arena_free(&ws->arena);
    memset(ws, 0, sizeof *ws);
}

/* --- the table --- */

/* Not core/base/hash_table.h: every operation looks here many times and then empties the table. So
 * the key's comparison is inlined, and a slot is only a pointer to the object with the key. */

static uint32_t key_hash(const struct object_key *key)
{
    uint64_t h = key->ino * UINT64_C(0x9e3779b97f4a7c15) ^ key->sub * UINT64_C(0xc2b2ae3d27d4eb4f);
    h = (h ^ h >> 29 ^ key->kind) * UINT64_C(0xbf58476d1ce4e5b9);
    return (uint32_t)(h >> 32);
}

static struct ws_object **slot_of(const struct workspace *ws, const struct object_key *key,
                                  uint32_t hash)
{
    uint32_t mask = ws->table_size - 1;
    for (uint32_t i = hash & mask;; i = (i + 1) & mask) {
        struct ws_object *o = ws->table[i];
        if (!o || (o->hash == hash && object_key_equal(&o->key, key)))
            return &ws->table[i];
    }
}

static void table_grow(struct workspace *ws)
{
    struct ws_object **old = ws->table;
    INVARIANT(ws->table_size < UINT32_MAX / 2);
    table_new(ws, ws->table_size * 2);
    for (struct ws_object *o = ws->first; o; o = o->next)
        *slot_of(ws, &o->key, o->hash) = o;
    free(old);
}

struct ws_object *ws_object_find(const struct workspace *ws, const struct object_key *key)
{
    return *slot_of(ws, key, key_hash(key));
}

struct ws_object *ws_object_at(struct workspace *ws, struct object_key key)
{
    INVARIANT(key.kind > OBJECT_NONE && key.kind < OBJECT_KIND_COUNT);
    uint32_t hash = key_hash(&key);
    struct ws_object **slot = slot_of(ws, &key, hash);
    if (*slot)
        return *slot;
    struct ws_object *o = ARENA_NEW(&ws->arena, struct ws_object);
    o->key = key;
    o->hash = hash;
    *slot = o;
    if (ws->last)
        ws->last->next = o;
    else
        ws->first = o;
    ws->last = o;
    if (++ws->object_count > ws->table_size / 2)
        table_grow(ws);
    return o;
}

struct ws_block *ws_block_of(struct workspace *ws, struct ws_object *object)
{
    INVARIANT(object_kind_is_block(object->key.kind));
    if (!object->block)
        object->block = ARENA_NEW(&ws->arena, struct ws_block);
    return object->block;
}

/* --- views --- */

bool ws_object_known(const struct ws_object *object)
{
    if (object->supplied)
        return true;
    if (object->block)
        return (object->block->set | object->block->clear) == UINT32_MAX;
    return object->write != NULL;
}

static void view_block(const struct ws_object *object, struct object_version *version)
{
    const struct ws_block *block = object->block;
    bool had = version->present;
    if (!had)
        version->pages = 0;
    if (!object->write)
        return;
    INVARIANT(block != NULL);
    version->pages = (version->pages & ~block->clear) | block->set;
    version->present = version->pages != 0;
}

void ws_object_view(const struct ws_object *object, struct object_version *version)
{
    *version = object->supplied ? object->base : (struct object_version){.stamp = STAMP_ZERO};
    if (object_kind_is_block(object->key.kind)) {
        view_block(object, version);
    } else if (object->write) {
        version->present = object->write->action == WRITE_PUT;
        version->value = object->write->value;
        version->pages = 0;
    }
}

/* --- needs --- */

struct ws_need *ws_note_need(struct workspace *ws)
{
    if (ws->need_count == ws->need_room) {
        ws->need_room *= 2;
        ws->needs = allocated(realloc(ws->needs, ws->need_room * sizeof(struct ws_need)));
    }
    struct ws_need *need = &ws->needs[ws->need_count++];
    memset(need, 0, sizeof *need);
    return need;
}

static void need_object(struct workspace *ws, struct ws_object *object)
{
    if (object->wanted)
        return;
    object->wanted = true;
    struct ws_need *need = ws_note_need(ws);
    need->type = WS_NEED_OBJECT;
    need->key = object->key;
}

/* Pages of one block that are next to each other are asked for together. */
static void need_page(struct workspace *ws, struct ws_object *object, uint32_t page)
{
    struct ws_block *block = ws_block_of(ws, object);
    if (block->wanted >> page & 1)
        return;
    block->wanted |= UINT32_C(1) << page;
    struct ws_need *last = ws->need_count ? &ws->needs[ws->need_count - 1] : NULL;
    if (last && last->type == WS_NEED_PAGES && object_key_equal(&last->key, &object->key) &&
        last->first + last->count == page) {
        last->count++;
        return;
    }
    struct ws_need *need = ws_note_need(ws);
    need->type = WS_NEED_PAGES;
    need->key = object->key;
    need->first = page;
    need->count = 1;
}

void ws_clear_needs(struct workspace *ws)
{
    for (uint32_t i = 0; i < ws->need_count; i++) {
        if (ws->needs[i].type == WS_NEED_SCAN)
            continue;
        struct ws_object *object = ws_object_find(ws, &ws->needs[i].key);
        INVARIANT(object != NULL);
        object->wanted = false;
        if (object->block)
            object->block->wanted = 0;
    }
    ws->need_count = 0;
}

/* --- reading --- */

void ws_want(struct workspace *ws, struct object_key key)
{
    struct ws_object *object = ws_object_at(ws, key);
    if (!ws_object_known(object))
        need_object(ws, object);
}

enum err ws_get(struct workspace *ws, struct object_key key, struct object_version *version)
{
    struct ws_object *object = ws_object_at(ws, key);
    while (!ws_object_known(object)) {
        need_object(ws, object);
        if (!ws_meet_needs(ws))
            return ERR_NEED;
    }
    if (object->supplied && (!object->write || object->block))
        object->read = true;
    ws_object_view(object, version);
    return OK;
}

static struct bytes own_bytes(const struct ws_block *block, uint32_t page)
{
    const struct ws_write *w = block->own[page];
    INVARIANT(w != NULL && w->action == WRITE_PAGES);
    INVARIANT(page >= w->first && page < w->first + w->count);
    size_t at = (size_t)(page - w->first) * PAGE_BYTES;
    size_t left = w->value.len - at;
    return (struct bytes){w->value.data + at, left < PAGE_BYTES ? left : PAGE_BYTES};
}

bool ws_own_page(struct workspace *ws, struct object_key key, uint32_t page, struct bytes *data)
{
    INVARIANT(page < BLOCK_PAGES);
    const struct ws_object *object = ws_object_find(ws, &key);
    if (!object || !object->block || !(object->block->set >> page & 1))
        return false;
    *data = own_bytes(object->block, page);
    return true;
}

static const uint8_t *own_padded(struct workspace *ws, struct ws_block *block, uint32_t page)
{
    struct bytes data = own_bytes(block, page);
    if (data.len == PAGE_BYTES)
        return data.data;
    if (block->padded_of[page] != block->own[page]) {
        uint8_t *full = arena_alloc(&ws->arena, PAGE_BYTES);
        memcpy(full, data.data, data.len);
        memset(full + data.len, 0, PAGE_BYTES - data.len);
        block->padded[page] = full;
        block->padded_of[page] = block->own[page];
    }
    return block->padded[page];
}

static enum err held_page(struct workspace *ws, struct object_key key, uint32_t page,
                          const uint8_t **data)
{
    INVARIANT(page < BLOCK_PAGES);
    struct ws_object *object = ws_object_at(ws, key);
    struct ws_block *block = ws_block_of(ws, object);
    if (block->set >> page & 1) {
        *data = own_padded(ws, block, page);
        return OK;
    }
    if (block->clear >> page & 1) {
        *data = zero_page;
        return OK;
    }
    if (object->supplied && !(object->base.present && (object->base.pages >> page & 1))) {
        *data = zero_page;
    } else if (object->supplied && block->base[page]) {
        *data = block->base[page];
    } else {
        if (!object->supplied)
            need_object(ws, object);
        need_page(ws, object, page);
        return ERR_NEED;
    }
    object->read = true;
    return OK;
}

enum err ws_get_page(struct workspace *ws, struct object_key key, uint32_t page,
                     const uint8_t **data)
{
    enum err err = held_page(ws, key, page, data);
    while (err == ERR_NEED && ws_meet_needs(ws))
        err = held_page(ws, key, page, data);
    return err;
}

/* --- supplying --- */

void ws_supply(struct workspace *ws, struct object_key key, const struct object_version *version)
{
    struct ws_object *object = ws_object_at(ws, key);
    if (object->supplied)
        return;
    object->supplied = true;
    object->base = *version;
    object->base.value = (struct bytes){0};
    if (!version->present) {
        object->base.pages = 0;
    } else if (!object_kind_is_block(key.kind)) {
        object->base.pages = 0;
        object->base.value.data = arena_copy(&ws->arena, version->value.data, version->value.len);
        object->base.value.len = version->value.len;
    }
}

void ws_supply_pages(struct workspace *ws, struct object_key key, uint32_t first, uint32_t count,
                     const uint8_t *data)
{
    INVARIANT(first <= BLOCK_PAGES && count <= BLOCK_PAGES - first);
    struct ws_object *object = ws_object_at(ws, key);
    INVARIANT(object->supplied);
    struct ws_block *block = ws_block_of(ws, object);
    uint8_t *copy = arena_alloc(&ws->arena, (size_t)count * PAGE_BYTES);
    memcpy(copy, data, (size_t)count * PAGE_BYTES);
    for (uint32_t i = 0; i < count; i++) {
        if (!block->base[first + i])
            block->base[first + i] = copy + (size_t)i * PAGE_BYTES;
    }
}

/* --- the read set --- */

bool ws_each_object(struct workspace *ws, bool written,
                    bool (*each)(void *ctx, const struct ws_found *object), void *ctx)
{
    for (const struct ws_object *o = ws->first; o; o = o->next) {
        struct ws_found found = {.key = o->key};
        if (written ? !o->write : !o->read || o->write)
            continue;
        ws_object_view(o, &found.version);
        if (!each(ctx, &found))
            return false;
    }
    return true;
}

bool ws_supplied(const struct workspace *ws, struct object_key key, struct object_version *version)
{
    const struct ws_object *object = ws_object_find((struct workspace *)(uintptr_t)ws, &key);
    if (!object || !object->supplied || !object->base.present)
        return false;
    *version = object->base;
    return true;
}

bool ws_each_read(struct workspace *ws,
                  bool (*each)(void *ctx, const struct object_key *key, struct stamp stamp),
                  void *ctx)
{
    for (const struct ws_object *o = ws->first; o; o = o->next) {
        if (o->read && !each(ctx, &o->key, o->base.stamp))
            return false;
    }
    return true;
}
