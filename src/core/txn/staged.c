/* SPDX-License-Identifier: MIT
 *
 * staged.c: see staged.h.
 */
#include "core/txn/staged.h"

#include <string.h>

#include "core/base/assert.h"

#define STAGED_BIT     (UINT64_C(1) << 63)
#define STAGED_VERSION 1u

struct object_key staged_key(uint64_t txn, uint64_t sub)
{
    return (struct object_key){.kind = OBJECT_SESSION, .ino = txn | STAGED_BIT, .sub = sub};
}

bool staged_is(const struct object_key *key, uint64_t *txn)
{
    *txn = key->ino & ~STAGED_BIT;
    return key->kind == OBJECT_SESSION && (key->ino & STAGED_BIT);
}

/* --- the head --- */

struct bytes staged_encode(const struct staged *s, struct arena *arena)
{
    uint8_t *out = arena_alloc(arena, STAGED_HEAD_MAX);
    struct cursor c = cursor_over(out, STAGED_HEAD_MAX);
    put_u8(&c, STAGED_VERSION);
    put_u8(&c, (uint8_t)s->state);
    put_u8(&c, s->three_phase);
    put_u8(&c, (uint8_t)s->self);
    put_u8(&c, (uint8_t)s->count);
    for (uint32_t i = 0; i < s->count; i++)
        put_bytes(&c, s->volumes[i], sizeof s->volumes[i]);
    put_u64(&c, s->last_ino);
    const uint32_t numbers[] = {s->validated, s->written, s->locked, s->groups,
                                s->applied,   s->locks,   s->made,   s->unmade};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        put_u32(&c, numbers[i]);
    INVARIANT(!c.bad);
    return (struct bytes){out, STAGED_HEAD_MAX - cursor_left(&c)};
}

static bool is_sound(const struct staged *s)
{
    return s->state > PARTICIPANT_GONE && s->state < PARTICIPANT_STATES &&
           (s->count ? s->self < s->count : s->self == 0) && s->applied <= s->groups;
}

enum err staged_decode(struct bytes value, struct staged *out)
{
    struct cursor c = cursor_over(value.data, value.len);
    struct staged s = {.state = PARTICIPANT_SILENT};
    uint32_t version = get_u8(&c);
    s.state = (enum participant_state)get_u8(&c);
    s.three_phase = get_u8(&c) != 0;
    s.self = get_u8(&c);
    s.count = get_u8(&c);
    if (c.bad || version != STAGED_VERSION || s.count > PARTICIPANTS_MAX)
        return ERR_DECODE;
    for (uint32_t i = 0; i < s.count; i++) {
        const uint8_t *volume = get_bytes(&c, sizeof s.volumes[i]);
        if (volume)
            memcpy(s.volumes[i], volume, sizeof s.volumes[i]);
    }
    s.last_ino = get_u64(&c);
    uint32_t *const numbers[] = {&s.validated, &s.written, &s.locked, &s.groups,
                                 &s.applied,   &s.locks,   &s.made,   &s.unmade};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = get_u32(&c);
    if (c.bad || cursor_left(&c) || !is_sound(&s))
        return ERR_DECODE;
    *out = s;
    return OK;
}

/* --- changes --- */

static void put_change(struct cursor *c, const struct write *write)
{
    put_u8(c, (uint8_t)write->action);
    put_u8(c, write->key.kind);
    put_u64(c, write->key.ino);
    put_u64(c, write->key.sub);
    put_u32(c, write->first_page);
    put_u32(c, write->pages);
    put_u32(c, (uint32_t)write->value.len);
    if (write->value.len)
        put_bytes(c, write->value.data, write->value.len);
}

struct bytes staged_pack(const struct write_set *writes, uint32_t *at, uint32_t most,
                         struct arena *arena)
{
    size_t len = 0;
    uint32_t from = *at;
    for (; *at < writes->count; ++*at) {
        size_t more = STAGED_CHANGE + writes->items[*at].value.len;
        if (len && len + more > most)
            break;
        len += more;
    }
    uint8_t *out = arena_alloc(arena, len + 1);
    struct cursor c = cursor_over(out, len);
    for (uint32_t i = from; i < *at; i++)
        put_change(&c, &writes->items[i]);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){out, len};
}

/* As a write set has them, and nothing that a transaction may not change. */
static bool change_is_sound(const struct write *w)
{
    bool block = object_kind_is_block(w->key.kind);
    uint32_t pages = (uint32_t)((w->value.len + PAGE_BYTES - 1) / PAGE_BYTES);
    bool inside =
        w->first_page < BLOCK_PAGES && w->pages > 0 && w->pages <= BLOCK_PAGES - w->first_page;
    if (w->key.kind == OBJECT_NONE || !object_kind_is_shared(w->key.kind) ||
        w->key.kind == OBJECT_SESSION)
        return false;
    switch (w->action) {
    case WRITE_PUT:
        return !block && w->value.len <= OBJECT_VALUE_MAX;
    case WRITE_DELETE:
        return w->value.len == 0;
    case WRITE_PAGES:
        return block && inside && w->value.len > 0 && pages == w->pages;
    case WRITE_PUNCH:
        return block && inside && w->value.len == 0;
    case WRITE_ELSEWHERE:
        break;
    }
    return false;
}

enum err staged_unpack(struct bytes group, void (*each)(void *ctx, const struct write *write),
                       void *ctx)
{
    struct cursor c = cursor_over(group.data, group.len);
    while (cursor_left(&c)) {
        struct write w = {.action = (enum write_action)get_u8(&c)};
        w.key.kind = get_u8(&c);
        w.key.ino = get_u64(&c);
        w.key.sub = get_u64(&c);
        w.first_page = get_u32(&c);
        w.pages = get_u32(&c);
        w.value.len = get_u32(&c);
        w.value.data = get_bytes(&c, w.value.len);
        if (c.bad || !change_is_sound(&w))
            return ERR_DECODE;
        each(ctx, &w);
    }
    return OK;
}
