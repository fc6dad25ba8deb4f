/* SPDX-License-Identifier: MIT
 *
 * frames.c: see frames.h.
 */
#include "io/tls/frames.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/tls/message_buffer.h"

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

void frames_put_head(uint8_t head[FRAMES_HEAD], uint32_t len)
{
    struct cursor c = cursor_over(head, FRAMES_HEAD);
    put_u32_be(&c, len);
}

size_t frames_held(const struct frames *frames)
{
    return (frames->part ? frames->room : 0) + (frames->bulk ? frames_held(frames->bulk) : 0);
}

static size_t next_room(const struct frames *frames)
{
    if (frames->trusted)
        return frames->len;
    return least(frames->len, frames->room ? (size_t)2 * frames->room : FRAMES_STEP);
}

size_t frames_wants(const struct frames *frames)
{
    if (frames->bulk && !frames->part) /* a segment may be next */
        return frames_wants(frames->bulk);
    return frames->part && frames->have == frames->room ? next_room(frames) - frames->room : 0;
}

static void make_room(struct frames *frames)
{
    frames->room = (uint32_t)next_room(frames);
    INVARIANT(!frames->owner);
    if (!frames->part && frames->trusted && frames->len >= MESSAGE_BUFFER_LEAST)
        frames->owner = message_buffer_new(frames->len, &frames->part);
    else
        frames->part = allocated(realloc(frames->part, frames->room));
}

static void free_part(uint8_t *part, struct shared *owner)
{
    if (part && owner)
        shared_unref(owner);
    else
        free(part);
}

struct frame_origin frames_origin(const struct frames *frames)
{
    const struct frames *stream = frames->of_bulk ? frames->bulk : frames;
    return (struct frame_origin){frames->of_bulk, stream->packed, stream->owner};
}

uint8_t *frames_place(struct frames *frames, size_t *len)
{
    if (frames->segment_left > 0) {
        uint8_t *at = frames_place(frames->bulk, len);
        if (at)
            *len = least(*len, frames->segment_left);
        return at;
    }
    if (!frames->part)
        return NULL;
    if (frames->have == frames->room)
        make_room(frames);
    *len = frames->room - frames->have;
    return frames->part + frames->have;
}

void frames_free(struct frames *frames)
{
    free_part(frames->part, frames->owner);
    frames->part = NULL;
    frames->len = frames->have = frames->room = frames->head_have = frames->segment_left = 0;
    if (frames->bulk)
        frames_free(frames->bulk);
}

static bool give_part(struct frames *frames, frames_each each, void *ctx)
{
    uint8_t *part = frames->part;
    struct shared *owner = frames->owner;
    struct bytes message = {part, frames->len};
    frames->part = NULL; /* each may free the frames */
    frames->len = frames->have = frames->room = 0;
    bool go_on = each(ctx, message);
    free_part(part, owner);
    return go_on;
}

/* The bytes that belong to the message under way; true when it is whole. */
static bool fill_part(struct frames *frames, struct bytes *bytes)
{
    while (bytes->len > 0 && frames->have < frames->len) {
        size_t room = 0;
        uint8_t *at = frames_place(frames, &room);
        size_t n = least(room, bytes->len);
        if (at != bytes->data)
            memcpy(at, bytes->data, n);
        frames->have += (uint32_t)n;
        bytes->data += n;
        bytes->len -= n;
    }
    return frames->have == frames->len;
}

static bool fill_head(struct frames *frames, struct bytes *bytes)
{
    size_t n = least(FRAMES_HEAD - frames->head_have, bytes->len);
    memcpy(frames->head + frames->head_have, bytes->data, n);
    frames->head_have += (uint32_t)n;
    bytes->data += n;
    bytes->len -= n;
    return frames->head_have == FRAMES_HEAD;
}

/* False: it is the length of a message. */
static bool take_count(struct frames *frames, uint32_t word)
{
    uint32_t count = word & FRAMES_COUNT_MOST, type = word ^ count;
    if (!frames->bulk || (type != FRAMES_SEGMENT && type != FRAMES_ACK))
        return false;
    if (type == FRAMES_SEGMENT)
        frames->segment_left = count;
    else
        frames->acknowledged += count;
    frames->head_have = 0;
    return true;
}

static enum err pass_segment(struct frames *frames, struct bytes *bytes, frames_each each,
                             void *ctx)
{
    struct bytes some = {bytes->data, least(bytes->len, frames->segment_left)};
    bytes->data += some.len;
    bytes->len -= some.len;
    frames->segment_left -= (uint32_t)some.len;
    frames->received += some.len;
    frames->of_bulk = true;
    return frames_add(frames->bulk, some, each, ctx);
}

/* A message whose length is known: at once when all of it is here, else its beginning is kept. */
static enum err begin(struct frames *frames, struct bytes *bytes, frames_each each, void *ctx)
{
    struct cursor c = cursor_over(frames->head, FRAMES_HEAD);
    uint32_t len = get_u32_be(&c);
    frames->packed = frames->packs && (len & FRAMES_PACKED);
    frames->of_bulk = false;
    frames->owner = NULL;
    if (take_count(frames, len))
        return OK;
    len ^= frames->packed ? FRAMES_PACKED : 0;
    if (len > frames->longest)
        return ERR_LIMIT;
    frames->head_have = 0;
    if (len <= bytes->len) {
        struct bytes message = {bytes->data, len};
        bytes->data += len;
        bytes->len -= len;
        return each(ctx, message) ? OK : ERR_CONFLICT;
    }
    frames->len = len;
    frames->have = frames->room = 0;
    make_room(frames);
    fill_part(frames, bytes);
    return OK;
}

enum err frames_add(struct frames *frames, struct bytes bytes, frames_each each, void *ctx)
{
    enum err err = OK;
    while (!err && bytes.len > 0) {
        if (frames->segment_left > 0) {
            err = pass_segment(frames, &bytes, each, ctx);
        } else if (frames->part) {
            if (fill_part(frames, &bytes) && !give_part(frames, each, ctx))
                err = ERR_CONFLICT;
        } else if (fill_head(frames, &bytes)) {
            err = begin(frames, &bytes, each, ctx);
        }
    }
    return err;
}
