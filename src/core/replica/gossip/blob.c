/* SPDX-License-Identifier: MIT
 *
 * blob.c: values of any size: small ones are objects; the rest of a large one is in blocks that
 * belong to no file.
 */
#include "core/replica/gossip/private.h"

#define BLOB_FORM  1u
#define BLOB_SMALL 7000u
#define BLOB_HEAD  7u /* form, two lengths */

struct object_key blob_key(enum blob_part part, uint64_t seq)
{
    return (struct object_key){OBJECT_ORPHAN, LAZY_INO | part, seq};
}

bool journal_is_key(const struct object_key *key)
{
    return (key->kind == OBJECT_ORPHAN || key->kind == OBJECT_BLOCK) && key->ino >= LAZY_INO;
}

static struct object_key block_of(const struct object_key *key, uint64_t index)
{
    return (struct object_key){OBJECT_BLOCK, key->ino << 56 >> 2 | LAZY_INO | key->sub, index};
}

static bool is_small(const struct blob *blob)
{
    return BLOB_HEAD + blob->head.len + blob->body.len <= BLOB_SMALL;
}

void blob_put(struct workspace *ws, struct object_key key, const struct blob *blob)
{
    bool small = is_small(blob);
    size_t room = BLOB_HEAD + blob->head.len + (small ? blob->body.len : 0);
    struct cursor c = cursor_over(arena_alloc(&ws->arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, BLOB_FORM);
    put_u16(&c, (uint16_t)blob->head.len);
    put_u32(&c, (uint32_t)blob->body.len);
    put_bytes(&c, blob->head.data, blob->head.len);
    if (small)
        put_bytes(&c, blob->body.data, blob->body.len);
    INVARIANT(!c.bad && room <= OBJECT_VALUE_MAX);
    ws_put(ws, key, (struct bytes){start, room});
    for (size_t at = 0; !small && at < blob->body.len; at += BLOCK_SIZE) {
        size_t left = blob->body.len - at;
        ws_write_pages_arena(
            ws, block_of(&key, at / BLOCK_SIZE), 0,
            (struct bytes){blob->body.data + at, left < BLOCK_SIZE ? left : BLOCK_SIZE});
    }
}

/* The head; of a large one not the body. */
static enum err read_small(struct workspace *ws, struct object_key key, struct blob *out)
{
    struct object_version version;
    enum err err = ws_get(ws, key, &version);
    if (err != OK || !version.present)
        return err ? err : ERR_CORRUPT;
    struct cursor c = cursor_over(version.value.data, version.value.len);
    uint8_t form = get_u8(&c);
    out->head.len = get_u16(&c);
    out->body.len = get_u32(&c);
    out->head.data = get_bytes(&c, out->head.len);
    out->body.data = is_small(out) ? get_bytes(&c, out->body.len) : NULL;
    return c.bad || form != BLOB_FORM ? ERR_CORRUPT : OK;
}

enum err blob_get(struct journal *j, struct workspace *ws, struct object_key key, struct blob *out)
{
    enum err err = read_small(ws, key, out), missing = OK;
    if (err != OK || is_small(out))
        return err;
    uint8_t *body = arena_alloc(&ws->arena, out->body.len);
    for (size_t at = 0; at < out->body.len; at += PAGE_BYTES) { /* all at once */
        struct object_key block = block_of(&key, at / BLOCK_SIZE);
        struct object_version version;
        const uint8_t *data = NULL;
        size_t left = out->body.len - at;
        err = ws_get(ws, block, &version);
        if (err == OK)
            err = look_page(j, ws, block, (uint32_t)(at % BLOCK_SIZE / PAGE_BYTES), &data);
        if (err == ERR_NEED)
            missing = err;
        else if (err != OK)
            return err;
        else
            memcpy(body + at, data, left < PAGE_BYTES ? left : PAGE_BYTES);
    }
    out->body.data = body;
    return missing;
}

enum err blob_want(struct journal *j, struct workspace *ws, struct object_key key, size_t *bytes)
{
    struct blob blob;
    enum err err = read_small(ws, key, &blob), missing = OK;
    if (err != OK)
        return err;
    *bytes += blob.body.len;
    for (size_t at = 0; !is_small(&blob) && at < blob.body.len; at += PAGE_BYTES) {
        struct object_key block = block_of(&key, at / BLOCK_SIZE);
        struct object_version version;
        const uint8_t *data;
        err = ws_get(ws, block, &version);
        if (err == OK)
            err = look_page(j, ws, block, (uint32_t)(at % BLOCK_SIZE / PAGE_BYTES), &data);
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    return missing;
}

enum err blob_peek(struct journal *j, struct workspace *ws, struct object_key key, uint32_t most,
                   struct blob *out)
{
    struct object_version version;
    struct object_key block = block_of(&key, 0);
    const uint8_t *data = NULL;
    enum err err = read_small(ws, key, out);
    if (err != OK || is_small(out) || !most)
        return err;
    INVARIANT(most <= PAGE_BYTES);
    err = ws_get(ws, block, &version);
    if (err == OK)
        err = look_page(j, ws, block, 0, &data);
    out->body = (struct bytes){data, out->body.len < most ? out->body.len : most};
    return err;
}

enum err blob_delete(struct workspace *ws, struct object_key key)
{
    struct blob blob;
    enum err err = read_small(ws, key, &blob);
    for (size_t at = 0; err == OK && !is_small(&blob) && at < blob.body.len; at += BLOCK_SIZE) {
        struct object_version version;
        struct object_key block = block_of(&key, at / BLOCK_SIZE);
        err = ws_get(ws, block, &version);
        if (err == OK)
            ws_delete(ws, block);
    }
    if (err == OK)
        ws_delete(ws, key);
    return err;
}
