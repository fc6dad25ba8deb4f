/* SPDX-License-Identifier: MIT
 *
 * trace.c: see trace.h.
 */
#include "core/replica/reconcile/trace.h"

#include "core/base/assert.h"

#define TRACE_BIT     (UINT64_C(1) << 63)
#define TRACE_FORM    1u
#define TRACE_FIXED   58u
#define TRACE_NAME    255u
#define TRACE_MORE    4u /* behind the name, where there is an asker */
#define LISTED_ATMOST 10000u

STATIC_ASSERT(TRACE_FIXED + TRACE_NAME + TRACE_MORE <= TRACE_BYTES, "there is room for each");

struct object_key trace_key(uint64_t ino, uint64_t part)
{
    return (struct object_key){OBJECT_ORPHAN, ino | TRACE_BIT, part};
}

uint64_t trace_inode(const struct object_key *key)
{
    return key->ino & ~TRACE_BIT;
}

bool trace_is_key(const struct object_key *key)
{
    return key->kind == OBJECT_ORPHAN && (key->ino & TRACE_BIT);
}

uint64_t trace_name(const struct bytes *name, uint64_t ino)
{
    /* Numbers that follow one another would give short names the same hash: they are spread (Knuth,
     * "The Art of Computer Programming", volume 3, section 6.4). */
    uint64_t spread = ino * UINT64_C(0x9e3779b97f4a7c15);
    return TRACE_LEFT | (checksum64(name->data, name->len, spread) & TRACE_HASH);
}

uint64_t trace_linked(const struct bytes *name, uint64_t dir)
{
    return TRACE_LINKED | (trace_name(name, dir) & TRACE_HASH);
}

uint64_t trace_attribute(const struct bytes *name)
{
    return TRACE_ATTRIBUTE | (checksum64(name->data, name->len, 0) & TRACE_HASH);
}

struct bytes trace_encode(const struct trace *trace, uint8_t *out)
{
    struct cursor c = cursor_over(out, TRACE_BYTES);
    put_u8(&c, TRACE_FORM);
    put_u8(&c, (uint8_t)trace->left);
    put_u64(&c, trace->when.time);
    put_u32(&c, trace->when.node);
    put_u64(&c, trace->order);
    put_u64(&c, trace->ino);
    put_u64(&c, trace->dir);
    put_u32(&c, trace->fate);
    put_u64(&c, trace->other.time);
    put_u32(&c, trace->other.node);
    put_u32(&c, (uint32_t)trace->name.len);
    put_bytes(&c, trace->name.data, trace->name.len);
    if (trace->asker)
        put_u32(&c, trace->asker);
    INVARIANT(!c.bad && trace->name.len <= TRACE_NAME);
    return (struct bytes){out, TRACE_BYTES - cursor_left(&c)};
}

void trace_put(struct workspace *ws, uint64_t ino, uint64_t part, const struct trace *trace)
{
    uint8_t value[TRACE_BYTES];
    ws_put(ws, trace_key(ino, part), trace_encode(trace, value));
}

enum err trace_decode(struct bytes value, struct trace *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    uint8_t form = get_u8(&c), left = get_u8(&c);
    struct trace trace = {.left = (enum trace_left)left};
    trace.when.time = get_u64(&c);
    trace.when.node = get_u32(&c);
    trace.order = get_u64(&c);
    trace.ino = get_u64(&c);
    trace.dir = get_u64(&c);
    trace.fate = get_u32(&c);
    trace.other.time = get_u64(&c);
    trace.other.node = get_u32(&c);
    trace.name.len = get_u32(&c);
    if (c.bad || form != TRACE_FORM || left > LEFT_DISPLACED || trace.when.time == 0 ||
        trace.name.len > TRACE_NAME || trace.name.len > cursor_left(&c))
        return ERR_CORRUPT;
    trace.name.data = get_bytes(&c, trace.name.len);
    if (cursor_left(&c))
        trace.asker = get_u32(&c);
    if (c.bad || cursor_left(&c))
        return ERR_CORRUPT;
    *out = trace;
    return OK;
}

enum err trace_get(struct workspace *ws, uint64_t ino, uint64_t part, struct trace *out)
{
    struct object_version version;
    *out = (struct trace){0};
    enum err err = ws_get(ws, trace_key(ino, part), &version);
    return err != OK || !version.present ? err : trace_decode(version.value, out);
}

enum err trace_each(struct workspace *ws, uint64_t ino, uint64_t kind, struct trace_list *out)
{
    struct ws_range range = {.kind = OBJECT_ORPHAN,
                             .ino = ino | TRACE_BIT,
                             .from = kind,
                             .to = kind | TRACE_HASH,
                             .limit = LISTED_ATMOST};
    struct ws_scan found;
    enum err err = ws_scan(ws, &range, &found);
    *out = (struct trace_list){0};
    if (err != OK)
        return err;
    out->traces = ARENA_ARRAY(&ws->arena, struct trace, found.count + 1);
    for (uint32_t i = 0; err == OK && i < found.count; i++)
        err = trace_decode(found.found[i].version.value, &out->traces[out->count++]);
    return err;
}
