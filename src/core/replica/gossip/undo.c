/* SPDX-License-Identifier: MIT
 *
 * undo.c: what was there before an update took effect, of each object that it has changed. Of a
 * block, only those pages that it has changed.
 */
#include "core/replica/gossip/private.h"

#define ITEM_BYTES 26u /* before its value */

/* An object that was written, and which of its pages. */
struct written {
    struct object_key key;
    uint32_t pages;
};

static uint32_t pages_of(const struct write *write)
{
    uint32_t low = write->pages >= BLOCK_PAGES ? UINT32_MAX : (UINT32_C(1) << write->pages) - 1;
    return write->action == WRITE_DELETE ? UINT32_MAX : low << write->first_page;
}

/* Writes of one block follow one another. */
static struct written next_written(const struct write_set *writes, size_t *at)
{
    struct written written = {.key = writes->items[*at].key};
    while (*at < writes->count && object_key_equal(&writes->items[*at].key, &written.key))
        written.pages |= pages_of(&writes->items[(*at)++]);
    return written;
}

static uint32_t lost_pages(const struct written *written, const struct object_version *version)
{
    return version->present && !MUTANT(lazy_undo_loses_data) ? written->pages & version->pages : 0;
}

/* How much it takes; all that is needed is asked for at once. */
static enum err measure(struct journal *j, struct workspace *ws, const struct write_set *writes,
                        size_t *room)
{
    enum err missing = OK;
    for (size_t i = 0; i < writes->count;) {
        struct written written = next_written(writes, &i);
        struct object_version version;
        const uint8_t *data;
        enum err err = ws_get(ws, written.key, &version);
        if (err == ERR_NEED)
            missing = err;
        if (err == ERR_NEED)
            continue;
        if (err != OK)
            return err;
        bool block = object_kind_is_block(written.key.kind);
        uint32_t lost = block ? lost_pages(&written, &version) : 0;
        *room +=
            ITEM_BYTES + (block ? (size_t)ws_count_pages(lost) * PAGE_BYTES : version.value.len);
        for (uint32_t c = 0; c < BLOCK_PAGES; c++) {
            err = lost >> c & 1 ? look_page(j, ws, written.key, c, &data) : OK;
            if (err != OK && err != ERR_NEED)
                return err;
            missing = err ? err : missing;
        }
    }
    return missing;
}

static enum err put_item(struct journal *j, struct workspace *ws, const struct written *written,
                         struct cursor *c)
{
    struct object_version version;
    enum err err = ws_get(ws, written->key, &version);
    bool block = object_kind_is_block(written->key.kind);
    uint32_t lost = block ? lost_pages(written, &version) : 0;
    put_u8(c, written->key.kind);
    put_u64(c, written->key.ino);
    put_u64(c, written->key.sub);
    put_u8(c, (uint8_t)(block ? WAS_PAGES : version.present ? WAS_VALUE : WAS_ABSENT));
    put_u32(c, block ? written->pages : (uint32_t)version.value.len);
    put_u32(c, lost);
    if (!block && version.present)
        put_bytes(c, version.value.data, version.value.len);
    for (uint32_t i = 0; err == OK && i < BLOCK_PAGES; i++) {
        const uint8_t *data = NULL;
        if (!(lost >> i & 1))
            continue;
        err = look_page(j, ws, written->key, i, &data);
        if (err == OK)
            put_bytes(c, data, PAGE_BYTES);
    }
    return err;
}

enum err undo_note(struct journal *j, struct workspace *ws, const struct write_set *writes,
                   struct bytes *out)
{
    size_t room = 0;
    enum err err = measure(j, ws, writes, &room);
    if (err != OK)
        return err;
    struct cursor c = cursor_over(arena_alloc(&ws->arena, room + 1), room);
    out->data = c.at;
    out->len = room;
    for (size_t i = 0; err == OK && i < writes->count;) {
        struct written written = next_written(writes, &i);
        err = put_item(j, ws, &written, &c);
    }
    INVARIANT(err != OK || (!c.bad && cursor_left(&c) == 0));
    return err;
}

/* --- reading ahead --- */

/* Other errors are left to undo_note. */
bool undo_want(struct workspace *ws, uint64_t ino, struct apart_piece write)
{
    const uint64_t end = write.offset + write.bytes.len;
    bool missing = false;
    if (!write.bytes.len || write.offset > FS_FILE_MAX)
        return false;
    for (uint64_t page = write.offset / PAGE_BYTES; page * PAGE_BYTES < end; page++) {
        const struct object_key block = {OBJECT_BLOCK, ino, page / BLOCK_PAGES};
        struct object_version version;
        const uint8_t *data;
        enum err err = ws_get(ws, block, &version);
        if (err == OK && version.present)
            err = ws_get_page(ws, block, (uint32_t)(page % BLOCK_PAGES), &data);
        missing |= err == ERR_NEED;
    }
    return missing;
}

bool undo_want_change(struct workspace *ws, const struct apart_change *change)
{
    const struct apart_contents *contents = change->contents;
    if (change->op.code != FS_WRITE || !contents || contents->count != 1)
        return false;
    struct apart_piece write = contents->pieces[0];
    if (contents->appends) /* where it was for its author */
        write.offset = contents->size - write.bytes.len;
    return undo_want(ws, change->op.ino, write);
}

/* --- putting it back --- */

bool undo_next(struct cursor *c, struct undo_item *out)
{
    *out = (struct undo_item){.key.kind = get_u8(c)};
    out->key.ino = get_u64(c);
    out->key.sub = get_u64(c);
    out->was = (enum was)get_u8(c);
    out->pages = get_u32(c);
    out->lost = get_u32(c);
    out->value.len =
        out->was == WAS_PAGES ? (size_t)ws_count_pages(out->lost) * PAGE_BYTES : out->pages;
    out->value.data = get_bytes(c, out->value.len);
    return !c->bad && out->was <= WAS_PAGES;
}

static void put_pages(struct workspace *ws, const struct undo_item *item)
{
    const uint8_t *data = item->value.data;
    for (uint32_t i = 0, end; i < BLOCK_PAGES; i = end) {
        uint32_t kind = (item->pages >> i & 1) + (item->lost >> i & 1);
        for (end = i + 1;
             end < BLOCK_PAGES && (item->pages >> end & 1) + (item->lost >> end & 1) == kind;)
            end++;
        if (kind == 1)
            ws_punch(ws, item->key, i, end - i);
        if (kind < 2)
            continue;
        size_t len = (size_t)(end - i) * PAGE_BYTES;
        ws_write_pages_arena(ws, item->key, i, (struct bytes){data, len});
        data += len;
    }
}

static bool belongs_to(const struct object_key *key, uint64_t ino)
{
    return !ino || (key->ino & ~(UINT64_C(1) << 63)) == ino;
}

static void put_back(struct workspace *ws, const struct undo_item *item)
{
    if (item->was == WAS_PAGES)
        put_pages(ws, item);
    else if (item->was == WAS_VALUE)
        ws_put(ws, item->key, item->value);
    else
        ws_delete(ws, item->key);
}

enum err undo_apply_range(struct workspace *ws, struct bytes undo, const struct object_key *range)
{
    struct cursor c = cursor_over(undo.data, undo.len);
    while (cursor_left(&c)) {
        struct undo_item item;
        if (!undo_next(&c, &item))
            return ERR_CORRUPT;
        if (item.key.kind == range->kind && item.key.ino == range->ino)
            put_back(ws, &item);
    }
    return OK;
}

enum err undo_apply(struct workspace *ws, struct bytes undo, uint64_t only)
{
    struct cursor c = cursor_over(undo.data, undo.len);
    while (cursor_left(&c)) {
        struct object_version now;
        struct undo_item item;
        if (!undo_next(&c, &item))
            return ERR_CORRUPT;
        if (!belongs_to(&item.key, only))
            continue;
        enum err err = only ? OK : ws_get(ws, item.key, &now);
        if (err != OK)
            return err;
        put_back(ws, &item);
    }
    return OK;
}

enum err undo_find(struct bytes undo, struct object_key key, struct undo_item *out)
{
    struct cursor c = cursor_over(undo.data, undo.len);
    *out = (struct undo_item){0};
    while (cursor_left(&c)) {
        struct undo_item item;
        if (!undo_next(&c, &item))
            return ERR_CORRUPT;
        if (item.key.kind == key.kind && item.key.ino == key.ino && item.key.sub >= key.sub &&
            (!out->key.kind || item.key.sub < out->key.sub))
            *out = item;
    }
    return OK;
}
