/* SPDX-License-Identifier: MIT
 *
 * packet.c: see packet.h.
 */
#include "core/multicast/groups/packet.h"

#include "core/base/assert.h"

#define FLAG_SAFE     1u
#define FLAG_BUSY     2u
#define RECORD_FORMAT 1u
#define RECORD_HEAD   10u /* bytes before the view */

static void put_member(struct cursor *cursor, const struct cast_member *member)
{
    put_u32(cursor, member->node);
    put_u64(cursor, member->life);
}

static void get_member(struct cursor *cursor, struct cast_member *member)
{
    member->node = get_u32(cursor);
    member->life = get_u64(cursor);
}

size_t group_packet_encode(const struct group_packet *packet, uint8_t out[GROUP_PACKET_HEAD_MAX])
{
    struct cursor cursor = cursor_over(out, GROUP_PACKET_HEAD_MAX);
    put_u8(&cursor, (uint8_t)packet->kind);
    put_u8(&cursor, (packet->safe ? FLAG_SAFE : 0) | (packet->busy ? FLAG_BUSY : 0));
    put_member(&cursor, &packet->from);
    put_member(&cursor, &packet->to);
    if (packet->kind >= PACKET_FETCH) {
        put_u64(&cursor, packet->view);
        put_u64(&cursor, packet->offset);
        put_u64(&cursor, packet->total);
    }
    INVARIANT(!cursor.bad);
    return GROUP_PACKET_HEAD_MAX - cursor_left(&cursor);
}

bool group_packet_decode(struct bytes bytes, struct group_packet *out)
{
    struct cursor cursor = cursor_over(bytes.data, bytes.len);
    uint32_t kind = get_u8(&cursor), flags = get_u8(&cursor);
    if (kind == 0 || kind >= PACKET_KINDS || (flags & ~(FLAG_SAFE | FLAG_BUSY)))
        return false;
    *out = (struct group_packet){
        .kind = (enum group_packet_kind)kind, .safe = flags & FLAG_SAFE, .busy = flags & FLAG_BUSY};
    get_member(&cursor, &out->from);
    get_member(&cursor, &out->to);
    if (kind >= PACKET_FETCH) {
        out->view = get_u64(&cursor);
        out->offset = get_u64(&cursor);
        out->total = get_u64(&cursor);
    }
    out->bytes.len = cursor_left(&cursor);
    out->bytes.data = get_bytes(&cursor, out->bytes.len);
    return !cursor.bad;
}

size_t group_record_encode(const struct group_record *record, uint8_t out[GROUP_RECORD_MAX])
{
    struct cursor cursor = cursor_over(out, RECORD_HEAD);
    put_u8(&cursor, RECORD_FORMAT);
    put_u8(&cursor, (uint8_t)record->order);
    put_u64(&cursor, record->founder);
    INVARIANT(!cursor.bad && cursor_left(&cursor) == 0);
    return RECORD_HEAD + cast_view_encode(&record->view, out + RECORD_HEAD);
}

bool group_record_decode(struct bytes bytes, struct group_record *out)
{
    struct cursor cursor = cursor_over(bytes.data, bytes.len);
    uint32_t format = get_u8(&cursor), order = get_u8(&cursor);
    uint64_t founder = get_u64(&cursor);
    if (cursor.bad || format != RECORD_FORMAT || order >= CAST_ORDERS || founder == 0 ||
        !cast_view_decode((struct bytes){cursor.at, cursor_left(&cursor)}, &out->view))
        return false;
    out->founder = founder;
    out->order = (enum cast_order)order;
    return true;
}
