/* SPDX-License-Identifier: MIT
 *
 * frame.c: see frame.h.
 */
#include "core/multicast/groups/frame.h"

#include "core/base/assert.h"

#define FIELDS_MAX (32u + GROUP_MAX * (9u + GROUP_MEMBER_NAME_MAX)) /* of an event, in bytes */

static const char *const order_names[CAST_ORDERS] = {[CAST_FIFO] = "fifo",
                                                     [CAST_CAUSAL] = "causal",
                                                     [CAST_SEQUENCER] = "sequencer",
                                                     [CAST_AGREED] = "agreed"};

const char *group_order_name(enum cast_order order)
{
    INVARIANT(order < CAST_ORDERS);
    return order_names[order];
}

enum cast_order group_order_parse(const char *word)
{
    unsigned order = 0;
    while (order < CAST_ORDERS && strcmp(order_names[order], word) != 0)
        order++;
    return (enum cast_order)order;
}

/* --- frames --- */

enum group_frame group_frame_next(struct bytes *stream, size_t most, struct bytes *out)
{
    if (stream->len < GROUP_FRAME_HEAD)
        return GROUP_FRAME_PARTIAL;
    struct cursor cursor = cursor_over(stream->data, GROUP_FRAME_HEAD);
    size_t len = get_u32(&cursor), left = stream->len - GROUP_FRAME_HEAD;
    if (len > most)
        return GROUP_FRAME_TOO_LONG;
    if (len > left)
        return GROUP_FRAME_PARTIAL;
    *out = (struct bytes){stream->data + GROUP_FRAME_HEAD, len};
    *stream = (struct bytes){out->data + len, left - len};
    return GROUP_FRAME_WHOLE;
}

static void put_length(struct byte_queue *queue, size_t len)
{
    struct cursor cursor =
        cursor_over(byte_queue_reserve(queue, GROUP_FRAME_HEAD + len), GROUP_FRAME_HEAD);
    INVARIANT(len <= GROUP_EVENT_MAX);
    put_u32(&cursor, (uint32_t)len);
    queue->len += GROUP_FRAME_HEAD;
}

void group_frame_put(struct byte_queue *queue, struct bytes contents)
{
    put_length(queue, contents.len);
    byte_queue_add(queue, contents);
}

/* --- events --- */

static void put_view(struct cursor *cursor, const struct group_view *view)
{
    put_u64(cursor, view->number);
    put_u8(cursor, (uint8_t)view->count);
    for (uint32_t i = 0; i < view->count; i++) {
        struct bytes name = bytes_from(view->members[i].name);
        put_u64(cursor, view->members[i].id);
        put_u8(cursor, (uint8_t)name.len);
        put_bytes(cursor, name.data, name.len);
    }
}

void group_event_put(struct byte_queue *queue, const struct group_event *event,
                     const struct group_view *view)
{
    uint8_t fields[FIELDS_MAX];
    struct cursor cursor = {fields, fields + sizeof fields, false};
    put_u8(&cursor, (uint8_t)event->kind);
    switch (event->kind) {
    case GROUP_JOINED:
        put_u8(&cursor, (uint8_t)event->joined.order);
        put_u8(&cursor, event->joined.restarted);
        put_u64(&cursor, event->joined.self);
        put_u64(&cursor, event->joined.first_view);
        break;
    case GROUP_VIEW:
        put_view(&cursor, view);
        break;
    case GROUP_MESSAGE:
        put_u8(&cursor, (uint8_t)event->sender);
        put_u64(&cursor, event->number);
        break;
    case GROUP_END:
        put_u8(&cursor, (uint8_t)event->end);
        break;
    }
    INVARIANT(!cursor.bad);
    size_t len = sizeof fields - cursor_left(&cursor);
    put_length(queue, len + event->bytes.len);
    byte_queue_add(queue, (struct bytes){fields, len});
    byte_queue_add(queue, event->bytes);
}

/* A byte below `limit`; otherwise the cursor is bad. */
static uint32_t get_below(struct cursor *cursor, uint32_t limit)
{
    uint32_t value = get_u8(cursor);
    cursor->bad |= value >= limit;
    return cursor->bad ? 0 : value;
}

static void get_name(struct cursor *cursor, char name[GROUP_MEMBER_NAME_MAX])
{
    uint32_t len = get_below(cursor, GROUP_MEMBER_NAME_MAX);
    for (uint32_t i = 0; i < len; i++) {
        uint8_t letter = get_u8(cursor);
        cursor->bad |= letter <= ' ' || letter > '~';
        name[i] = (char)letter;
    }
    name[len] = 0;
}

static void get_view(struct cursor *cursor, struct group_view *out)
{
    struct group_view view = {.number = get_u64(cursor)};
    view.count = get_below(cursor, GROUP_MAX + 1);
    for (uint32_t i = 0; i < view.count; i++) {
        view.members[i].id = get_u64(cursor);
        get_name(cursor, view.members[i].name);
    }
    if (!cursor->bad && cursor_left(cursor) == 0)
        *out = view;
}

static struct bytes get_rest(struct cursor *cursor)
{
    size_t len = cursor_left(cursor);
    return (struct bytes){get_bytes(cursor, len), len};
}

bool group_event_decode(struct bytes contents, struct group_event *event, struct group_view *view)
{
    struct cursor cursor = cursor_over(contents.data, contents.len);
    uint32_t kind = get_u8(&cursor);
    if (kind < GROUP_JOINED || kind > GROUP_END)
        return false;
    *event = (struct group_event){.kind = (enum group_event_kind)kind};
    switch (event->kind) {
    case GROUP_JOINED:
        event->joined.order = (enum cast_order)get_below(&cursor, CAST_ORDERS);
        event->joined.restarted = get_below(&cursor, 2) == 1;
        event->joined.self = get_u64(&cursor);
        event->joined.first_view = get_u64(&cursor);
        break;
    case GROUP_VIEW:
        get_view(&cursor, view);
        event->number = view->number;
        break;
    case GROUP_MESSAGE:
        event->sender = get_below(&cursor, view->count);
        event->number = get_u64(&cursor);
        event->bytes = get_rest(&cursor);
        break;
    case GROUP_END:
        event->end = (enum group_end)get_below(&cursor, GROUP_ENDS);
        event->bytes = get_rest(&cursor);
        break;
    }
    return !cursor.bad && cursor_left(&cursor) == 0 && event->bytes.len <= GROUP_MESSAGE_MAX;
}
