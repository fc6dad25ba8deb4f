/* SPDX-License-Identifier: MIT
 *
 * carried.c: see carried.h.
 *
 *     version 1, numbers 8, count 4, made 8 each
 *     count 4, of each object that was read: kind 1, ino 8, sub 8, version
 *     count 4, of each range: kind 1, ino 8, from 8, to 8, limit 4, more 1, count 4, of each object
 *         in it: sub 8, version
 *     changes, as staged_pack has them
 *
 * with version: time 8, node 4, pages 4; all zero: it is not there.
 */
#include "core/txn/carried.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/txn/staged.h"

#define CARRIED_VERSION 1u
#define OBJECT_BYTES    33u
#define RANGE_BYTES     34u
#define FOUND_BYTES     24u

/* --- packing: once to learn how long it is, once into place --- */

struct packing {
    struct workspace *work;
    struct cursor to; /* at NULL: it is only counted */
    uint32_t objects, ranges;
    size_t bytes;
};

static void put_version(struct cursor *to, const struct object_version *version)
{
    put_u64(to, version->present ? version->stamp.time : 0);
    put_u32(to, version->present ? version->stamp.node : 0);
    put_u32(to, version->present ? version->pages : 0);
}

static bool pack_object(void *ctx, const struct object_key *key, struct stamp stamp)
{
    struct packing *p = ctx;
    struct object_version version = {.present = false};
    (void)stamp;
    p->objects++;
    p->bytes += OBJECT_BYTES;
    if (!p->to.at)
        return true;
    (void)ws_supplied(p->work, *key, &version);
    put_u8(&p->to, key->kind);
    put_u64(&p->to, key->ino);
    put_u64(&p->to, key->sub);
    put_version(&p->to, &version);
    return true;
}

static bool pack_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    struct packing *p = ctx;
    p->ranges++;
    p->bytes += RANGE_BYTES + (size_t)found->count * FOUND_BYTES;
    if (!p->to.at)
        return true;
    put_u8(&p->to, range->key.kind);
    put_u64(&p->to, range->key.ino);
    put_u64(&p->to, range->from);
    put_u64(&p->to, range->to);
    put_u32(&p->to, range->limit);
    put_u8(&p->to, found->more);
    put_u32(&p->to, found->count);
    for (uint32_t i = 0; i < found->count; i++) {
        put_u64(&p->to, found->found[i].key.sub);
        put_version(&p->to, &found->found[i].version);
    }
    return true;
}

struct bytes carried_pack(const struct carried *carried, struct workspace *work)
{
    struct packing p = {.work = work};
    struct write_set writes = ws_write_set(work);
    struct arena arena;
    uint32_t at = 0;
    arena_init(&arena);
    struct bytes changes = staged_pack(&writes, &at, UINT32_MAX, &arena);
    ws_each_read(work, pack_object, &p);
    ws_each_scan(work, pack_range, &p);
    size_t len = 21 + (size_t)carried->made_count * 8 + p.bytes + changes.len;
    uint8_t *out = allocated(malloc(len));
    p.to = cursor_over(out, len);
    put_u8(&p.to, CARRIED_VERSION);
    put_u64(&p.to, carried->numbers);
    put_u32(&p.to, carried->made_count);
    for (uint32_t i = 0; i < carried->made_count; i++)
        put_u64(&p.to, carried->made[i]);
    put_u32(&p.to, p.objects);
    ws_each_read(work, pack_object, &p);
    put_u32(&p.to, p.ranges);
    ws_each_scan(work, pack_range, &p);
    if (changes.len)
        put_bytes(&p.to, changes.data, changes.len);
    INVARIANT(!p.to.bad && cursor_left(&p.to) == 0 && at == writes.count);
    arena_free(&arena);
    return (struct bytes){out, len};
}

/* --- unpacking --- */

static bool is_sound(const struct object_key *key)
{
    return object_kind_is_shared(key->kind) && key->kind != OBJECT_SESSION;
}

static struct object_version get_version(struct cursor *from)
{
    struct object_version version = {.stamp = {.time = get_u64(from)}};
    version.stamp.node = get_u32(from);
    version.pages = get_u32(from);
    version.present = version.stamp.time != 0;
    return version;
}

/* As many as there are bytes for, at most. */
static uint32_t get_count(struct cursor *from, uint32_t bytes)
{
    uint32_t count = get_u32(from);
    from->bad = from->bad || count > cursor_left(from) / bytes;
    return from->bad ? 0 : count;
}

static bool unpack_made(struct cursor *from, struct carried *out)
{
    uint32_t count = get_count(from, 8);
    out->made = zarray(count, sizeof *out->made);
    for (; out->made_count < count; out->made_count++) {
        out->made[out->made_count] = get_u64(from);
        if (out->made_count && out->made[out->made_count] <= out->made[out->made_count - 1])
            return false;
    }
    return !from->bad;
}

static bool unpack_objects(struct cursor *from, struct workspace *work)
{
    uint32_t count = get_count(from, OBJECT_BYTES);
    for (uint32_t i = 0; i < count; i++) {
        struct object_key key = {.kind = get_u8(from)};
        key.ino = get_u64(from);
        key.sub = get_u64(from);
        struct object_version version = get_version(from);
        if (!is_sound(&key))
            return false;
        ws_supply(work, key, &version);
        enum err err = ws_get(work, key, &version); /* so it is among what was read */
        INVARIANT(err == OK);
    }
    return !from->bad;
}

static bool unpack_range(struct cursor *from, struct workspace *work)
{
    struct ws_need range = {.type = WS_NEED_SCAN, .key = {.kind = get_u8(from)}};
    range.key.ino = get_u64(from);
    range.from = get_u64(from);
    range.to = get_u64(from);
    range.limit = get_u32(from);
    bool more = get_u8(from) != 0;
    uint32_t count = get_count(from, FOUND_BYTES);
    if (from->bad || !is_sound(&range.key) || range.from > range.to || range.limit == 0 ||
        range.limit > WS_SCAN_MAX || count > range.limit || (more && count == 0))
        return false;
    struct ws_found *found = zarray(count, sizeof *found);
    bool sound = true;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t sub = get_u64(from);
        found[i].key = (struct object_key){range.key.kind, range.key.ino, sub};
        found[i].version = get_version(from);
        sound =
            sound && sub >= range.from && sub <= range.to && (i == 0 || sub > found[i - 1].key.sub);
    }
    if (sound)
        ws_supply_scan(work, &range, found, count, more);
    free(found);
    return sound;
}

static void unpack_change(void *ctx, const struct write *write)
{
    ws_write(ctx, write, true);
}

enum err carried_unpack(struct bytes bytes, struct workspace *work, struct carried *out)
{
    struct cursor from = cursor_over(bytes.data, bytes.len);
    *out = (struct carried){.numbers = 0};
    if (get_u8(&from) != CARRIED_VERSION)
        return ERR_DECODE;
    out->numbers = get_u64(&from);
    if (!unpack_made(&from, out) || !unpack_objects(&from, work))
        return ERR_DECODE;
    uint32_t ranges = get_count(&from, RANGE_BYTES);
    for (uint32_t i = 0; i < ranges; i++)
        if (!unpack_range(&from, work))
            return ERR_DECODE;
    if (from.bad)
        return ERR_DECODE;
    return staged_unpack((struct bytes){from.at, cursor_left(&from)}, unpack_change, work);
}
