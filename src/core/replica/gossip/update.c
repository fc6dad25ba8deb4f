/* SPDX-License-Identifier: MIT */
#include "core/replica/gossip/update.h"

#include "core/base/assert.h"
#include "core/replica/gossip/journal.h"

#define UPDATE_FORM  1u
#define UPDATES_FORM 1u
#define REPLY_MOST   6000u /* it is kept in one object */

static void put_part(struct cursor *c, struct bytes part)
{
    put_u32(c, (uint32_t)part.len);
    put_bytes(c, part.data, part.len);
}

struct bytes update_pack(const struct update *update, struct arena *arena)
{
    size_t room = 41 + PAST_BYTES(update->past.count) + update->reply.len + update->change.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, UPDATE_FORM);
    put_u64(&c, update->id.time);
    put_u32(&c, update->id.node);
    put_past(&c, &update->past);
    put_u64(&c, update->call.session);
    put_u64(&c, update->call.serial);
    put_u32(&c, update->call.slot);
    put_part(&c, update->reply);
    put_part(&c, update->change);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){start, room};
}

static struct bytes get_part(struct cursor *c)
{
    uint32_t len = get_u32(c);
    const uint8_t *data = get_bytes(c, len);
    return (struct bytes){data, data ? len : 0};
}

/* Whoever had something made this later, and others can make something later than this. */
static bool is_later(const struct update *update)
{
    bool later = update->id.node != 0 && update->id.time > update->past.floor &&
                 update->id.time <= UINT64_MAX / 2;
    for (uint32_t i = 0; i < update->past.count; i++)
        later &= update->past.last[i].time < update->id.time;
    return later;
}

enum err update_unpack(struct bytes bytes, struct arena *arena, struct update *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct update update = {.id = {0}};
    uint8_t form = get_u8(&c);
    update.id.time = get_u64(&c);
    update.id.node = get_u32(&c);
    update.past = get_past(&c, arena);
    update.call.session = get_u64(&c);
    update.call.serial = get_u64(&c);
    update.call.slot = get_u32(&c);
    update.reply = get_part(&c);
    update.change = get_part(&c);
    if (c.bad || cursor_left(&c) || form != UPDATE_FORM || update.reply.len > REPLY_MOST ||
        !is_later(&update))
        return ERR_DECODE;
    *out = update;
    return OK;
}

bool update_only_orders(const struct update *update)
{
    return update->id.node == DECISION_AUTHOR && !update->change.len;
}

enum err update_id(struct bytes bytes, struct stamp *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    out->time = get_u64(&c);
    out->node = get_u32(&c);
    return c.bad || form != UPDATE_FORM ? ERR_DECODE : OK;
}

struct bytes updates_pack(const struct updates *updates, struct arena *arena)
{
    size_t room = 17;
    for (uint32_t i = 0; i < updates->count; i++)
        room += 4 + updates->list[i].len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    const uint8_t *start = c.at;
    put_u8(&c, UPDATES_FORM);
    put_u32(&c, updates->count);
    for (uint32_t i = 0; i < updates->count; i++)
        put_part(&c, updates->list[i]);
    put_u64(&c, 0); /* for what is to come */
    put_u32(&c, 0);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return (struct bytes){start, room};
}

enum err updates_unpack(struct bytes bytes, struct arena *arena, struct updates *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    struct updates updates = {.count = get_u32(&c)};
    if (c.bad || form != UPDATES_FORM || updates.count > UPDATES_MOST)
        return ERR_DECODE;
    updates.list = ARENA_ARRAY(arena, struct bytes, updates.count + 1);
    for (uint32_t i = 0; i < updates.count; i++)
        updates.list[i] = get_part(&c);
    get_u64(&c);
    if (get_u32(&c) || c.bad || cursor_left(&c))
        return ERR_DECODE;
    *out = updates;
    return OK;
}
