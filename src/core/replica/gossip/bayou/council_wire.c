/* SPDX-License-Identifier: MIT
 *
 * council_wire.c: seats and what is said of them, as bytes.
 */
#include "core/base/assert.h"
#include "core/replica/gossip/bayou/council.h"

#define SEAT_FORM 1u
#define SEAT_FIX  69u /* bytes, and the value */
#define SAID_FIX  62u /* likewise, and the past */

static void put_stamp(struct cursor *c, struct stamp stamp)
{
    put_u64(c, stamp.time);
    put_u32(c, stamp.node);
}

static struct stamp get_stamp(struct cursor *c)
{
    struct stamp stamp = {.time = get_u64(c)};
    stamp.node = get_u32(c);
    return stamp;
}

static struct bytes get_value(struct cursor *c)
{
    uint32_t len = get_u32(c);
    if (len > COUNCIL_VALUE_MAX)
        c->bad = true;
    const uint8_t *data = c->bad ? NULL : get_bytes(c, len);
    return (struct bytes){data, data ? len : 0};
}

struct bytes council_seat_encode(const struct council_seat *seat, struct arena *arena)
{
    size_t room = SEAT_FIX + seat->value.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    struct bytes bytes = {c.at, room};
    put_u8(&c, SEAT_FORM);
    put_u32(&c, seat->node);
    put_stamp(&c, seat->promised);
    put_stamp(&c, seat->accepted);
    put_u64(&c, seat->place);
    put_u64(&c, seat->time);
    put_stamp(&c, seat->made);
    put_u64(&c, 0); /* for what is to come */
    put_u32(&c, (uint32_t)seat->value.len);
    put_bytes(&c, seat->value.data, seat->value.len);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return bytes;
}

enum err council_seat_decode(struct bytes bytes, struct council_seat *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    uint8_t form = get_u8(&c);
    struct council_seat seat = {.node = get_u32(&c)};
    seat.promised = get_stamp(&c);
    seat.accepted = get_stamp(&c);
    seat.place = get_u64(&c);
    seat.time = get_u64(&c);
    seat.made = get_stamp(&c);
    get_u64(&c);
    seat.value = get_value(&c);
    if (c.bad || cursor_left(&c) || form != SEAT_FORM)
        return ERR_DECODE;
    *out = seat;
    return OK;
}

struct bytes council_encode(const struct council_message *m, struct arena *arena)
{
    size_t room = SAID_FIX + PAST_BYTES(m->made.count) + m->value.len;
    struct cursor c = cursor_over(arena_alloc(arena, room), room);
    struct bytes bytes = {c.at, room};
    put_u8(&c, (uint8_t)m->says);
    put_u8(&c, m->seated);
    put_stamp(&c, m->ballot);
    put_stamp(&c, m->accepted);
    put_u64(&c, m->place);
    put_u64(&c, m->time);
    put_u64(&c, m->decided);
    put_u64(&c, 0); /* for what is to come */
    put_past(&c, &m->made);
    put_u32(&c, (uint32_t)m->value.len);
    put_bytes(&c, m->value.data, m->value.len);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    return bytes;
}

enum err council_decode(struct bytes bytes, struct arena *arena, struct council_message *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    struct council_message m = {.says = (enum council_says)get_u8(&c)};
    m.seated = get_u8(&c) != 0;
    m.ballot = get_stamp(&c);
    m.accepted = get_stamp(&c);
    m.place = get_u64(&c);
    m.time = get_u64(&c);
    m.decided = get_u64(&c);
    get_u64(&c);
    m.made = get_past(&c, arena);
    m.value = get_value(&c);
    bool proposes = m.says == COUNCIL_PROPOSES;
    if (c.bad || cursor_left(&c) || m.says < COUNCIL_ASKS || m.says > COUNCIL_SITS ||
        (proposes && (!m.value.len || !m.ballot.time)))
        return ERR_DECODE;
    *out = m;
    return OK;
}
