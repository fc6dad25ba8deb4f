/* SPDX-License-Identifier: MIT
 *
 * message.c: see message.h.
 */
#include "core/ring/message.h"

#include "core/base/assert.h"

void ring_message_init(struct ring_message *message, enum ring_kind kind)
{
    memset(message, 0, offsetof(struct ring_message, successors));
    message->kind = kind;
}

void ring_members_put(struct cursor *cursor, const struct ring_record *members, uint32_t count)
{
    put_u8(cursor, (uint8_t)count);
    for (uint32_t i = 0; i < count; i++)
        ring_record_put(cursor, &members[i]);
}

struct bytes ring_message_encode(const struct ring_message *message, uint8_t out[RING_MESSAGE_MAX])
{
    struct cursor cursor = cursor_over(out, RING_MESSAGE_MAX);
    put_u8(&cursor, (uint8_t)message->kind);
    put_u64(&cursor, message->key);
    ring_record_put(&cursor, &message->record);
    ring_members_put(&cursor, message->successors, message->successor_count);
    ring_members_put(&cursor, message->closer, message->closer_count);
    INVARIANT(!cursor.bad);
    return (struct bytes){out, (size_t)(cursor.at - out)};
}

uint32_t ring_members_get(struct signer *signer, struct cursor *cursor, struct ring_record *out,
                          uint32_t most)
{
    uint32_t count = get_u8(cursor);
    cursor->bad = cursor->bad || count > most;
    for (uint32_t i = 0; i < count && !cursor->bad; i++) {
        ring_record_get(signer, cursor, &out[i]);
        cursor->bad = cursor->bad || !out[i].of_cell;
    }
    return cursor->bad ? 0 : count;
}

enum err ring_message_decode(struct signer *signer, struct bytes bytes, struct ring_message *out)
{
    struct cursor cursor = cursor_over(bytes.data, bytes.len);
    uint8_t kind = get_u8(&cursor);
    if (kind < RING_STATE || kind > RING_REFUSED)
        return ERR_DECODE;
    ring_message_init(out, (enum ring_kind)kind);
    out->key = get_u64(&cursor);
    ring_record_get(signer, &cursor, &out->record);
    out->successor_count = ring_members_get(signer, &cursor, out->successors, RING_SUCCESSORS);
    out->closer_count = ring_members_get(signer, &cursor, out->closer, RING_CLOSER);
    return cursor.bad || cursor_left(&cursor) ? ERR_DECODE : OK;
}
