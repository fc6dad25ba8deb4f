/* SPDX-License-Identifier: MIT
 *
 * events.c: see events.h. The bytes may come from anybody, so decoding asserts nothing.
 */
#include "core/wire/events.h"

#include "core/base/assert.h"
#include "core/fs/dir.h"

enum { FLAG_DIR = 1, FLAG_OWN = 2 };

const char *event_kind_name(enum event_kind kind)
{
    static const char *const names[EVENT_KINDS] = {
        [EVENT_CREATE] = "create",   [EVENT_MODIFY] = "modify",     [EVENT_ATTRIB] = "attrib",
        [EVENT_CLOSE] = "close",     [EVENT_RENAME] = "rename",     [EVENT_REMOVE] = "remove",
        [EVENT_MOVE_IN] = "move-in", [EVENT_MOVE_OUT] = "move-out", [EVENT_RESCAN] = "rescan"};
    INVARIANT(kind >= EVENT_CREATE && kind < EVENT_KINDS);
    return names[kind];
}

static void add_number(struct text *body, uint64_t number, size_t size)
{
    uint8_t bytes[sizeof number] = {0};
    struct cursor cursor = cursor_over(bytes, sizeof bytes);
    INVARIANT(size == sizeof number || number >> 8 * size == 0);
    put_u64(&cursor, number);
    text_add_bytes(body, bytes, size);
}

/* Removes what the cursor has read. */
static bool consume(struct bytes *body, const struct cursor *cursor)
{
    if (!cursor->bad)
        *body = (struct bytes){cursor->at, cursor_left(cursor)};
    return !cursor->bad;
}

/* --- positions and questions --- */

void position_add(struct text *body, struct feed_position position)
{
    add_number(body, position.epoch, 8);
    add_number(body, position.next, 8);
    add_number(body, position.time_ns, 8);
}

bool position_take(struct bytes *body, struct feed_position *out)
{
    struct cursor cursor = cursor_over(body->data, body->len);
    out->epoch = get_u64(&cursor);
    out->next = get_u64(&cursor);
    out->time_ns = get_u64(&cursor);
    return consume(body, &cursor);
}

void question_add(struct text *body, const struct watch_question *question)
{
    add_number(body, question->watcher, 8);
    add_number(body, question->keeps_alive, 1);
    position_add(body, question->position);
}

bool question_take(struct bytes *body, struct watch_question *out)
{
    struct cursor cursor = cursor_over(body->data, body->len);
    out->watcher = get_u64(&cursor);
    out->keeps_alive = get_u8(&cursor) != 0;
    return consume(body, &cursor) && position_take(body, &out->position);
}

/* --- events --- */

/* EW1 */
static bool path_is_valid(struct bytes path)
{
    for (size_t start = 0, end = 0; path.len && end <= path.len; end++) {
        if (end < path.len && path.data[end] != '/')
            continue;
        const struct bytes name = {path.data + start, end - start};
        if (name_valid(name) != OK || name_is_dot(name) || name_is_up(name))
            return false;
        start = end + 1;
    }
    return path.len <= EVENT_PATH_MAX;
}

static void place_put(struct text *body, const struct event_place *place)
{
    INVARIANT(place->path.len <= EVENT_PATH_MAX);
    add_number(body, place->dir, 8);
    add_number(body, place->path.len, 2);
    if (place->path.len)
        text_add_bytes(body, place->path.data, place->path.len);
}

static bool place_get(struct cursor *cursor, struct event_place *out)
{
    out->dir = get_u64(cursor);
    out->path.len = get_u16(cursor);
    out->path.data = get_bytes(cursor, out->path.len);
    return !cursor->bad && path_is_valid(out->path);
}

void event_add(struct text *body, const struct event *event)
{
    INVARIANT(event->kind >= EVENT_CREATE && event->kind < EVENT_KINDS);
    add_number(body, event->kind, 1);
    add_number(body, (event->is_dir ? FLAG_DIR : 0u) | (event->own ? FLAG_OWN : 0u), 1);
    add_number(body, event->number, 8);
    add_number(body, event->time_ns, 8);
    add_number(body, event->ino, 8);
    add_number(body, event->unlinked, 8);
    place_put(body, &event->at);
    if (event->kind == EVENT_RENAME)
        place_put(body, &event->from);
}

bool event_take(struct bytes *body, struct event *out)
{
    struct cursor cursor = cursor_over(body->data, body->len);
    const uint8_t kind = get_u8(&cursor), flags = get_u8(&cursor);
    if (kind < EVENT_CREATE || kind >= EVENT_KINDS)
        return false;
    *out = (struct event){
        .kind = (enum event_kind)kind, .is_dir = flags & FLAG_DIR, .own = flags & FLAG_OWN};
    out->number = get_u64(&cursor);
    out->time_ns = get_u64(&cursor);
    out->ino = get_u64(&cursor);
    out->unlinked = get_u64(&cursor);
    if (!place_get(&cursor, &out->at))
        return false;
    if (kind == EVENT_RENAME &&
        (!place_get(&cursor, &out->from) || !out->from.path.len || !out->at.path.len))
        return false;
    return consume(body, &cursor);
}

/* --- closes --- */

void close_notice_add(struct text *body, const struct close_notice *notice)
{
    add_number(body, notice->ino, 8);
    add_number(body, notice->after, 8);
    add_number(body, notice->seen.time, 8);
    add_number(body, notice->seen.node, 4);
}

bool close_notice_take(struct bytes *body, struct close_notice *out)
{
    struct cursor cursor = cursor_over(body->data, body->len);
    out->ino = get_u64(&cursor);
    out->after = get_u64(&cursor);
    out->seen.time = get_u64(&cursor);
    out->seen.node = get_u32(&cursor);
    return consume(body, &cursor);
}
