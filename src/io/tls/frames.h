/* SPDX-License-Identifier: MIT
 *
 * frames.h: messages out of a stream of bytes: each behind its length, 4 bytes, big-endian.
 *
 * Where both ends multiplex (bulk.c), the stream carries a second one of the same form, the bulk
 * stream, in segments between its messages; and acknowledgements for the opposite direction.
 *
 * Law
 *   F1  The messages of each stream come out whole, in order, however the streams are cut.
 *   F2  A message is held only while a part of it is missing, and in no more memory than twice what
 *       has come of it, or FRAMES_STEP; of a trusted sender, in as much as it says it will be.
 */
#ifndef PACTFS_IO_TLS_FRAMES_H
#define PACTFS_IO_TLS_FRAMES_H

#include "core/base/bytes.h"
#include "core/base/err.h"

#define FRAMES_HEAD 4u
#define FRAMES_STEP (64u << 10)
/* In a length: the message's head is packed (packed.c). More than any length that is allowed. */
#define FRAMES_PACKED (UINT32_C(1) << 31)
/* Instead of a length, with a count: so many bytes of the bulk stream follow / have been read. */
#define FRAMES_SEGMENT    (UINT32_C(1) << 30)
#define FRAMES_ACK        (UINT32_C(1) << 29)
#define FRAMES_COUNT_MOST (FRAMES_ACK - 1)

struct frames {
    uint32_t longest; /* bytes of a message; more is refused */
    bool trusted;
    bool packs;  /* FRAMES_PACKED may be in a length */
    bool packed; /* it is in that of the message which is given, or under way */
    uint8_t head[FRAMES_HEAD];
    uint32_t head_have;
    uint8_t *part;        /* what is there of the message that is under way; NULL: none is */
    struct shared *owner; /* of `part` or the given message, if that is in a message buffer */
    uint32_t len, have, room;
    struct frames *bulk;   /* takes the segments, and is freed with this; NULL: there are none */
    bool of_bulk;          /* the message which is given is the bulk stream's */
    uint32_t segment_left; /* bytes of the segment that is under way */
    uint64_t received;     /* bytes of all segments */
    uint64_t acknowledged; /* the sum of all acknowledgements */
};

/* How a message has come. */
struct frame_origin {
    bool bulk, packed;
    struct shared *owner; /* a message buffer, for a trusted sender's large message; or NULL */
};

/* Returns false to stop: the rest is dropped. */
typedef bool (*frames_each)(void *ctx, struct bytes message);

/* Where the next bytes had better be read to; NULL: anywhere. *len: how many go there. */
uint8_t *frames_place(struct frames *frames, size_t *len);
/* Bytes that were read: in frames_place, or elsewhere. LIMIT: a message longer than `longest`
 * begins, nothing more is taken then; CONFLICT: `each` said stop; else OK. */
enum err frames_add(struct frames *frames, struct bytes bytes, frames_each each, void *ctx);
/* During `each`, of its message. */
struct frame_origin frames_origin(const struct frames *frames);
/* Memory that is held; what more the next frames_place takes. */
size_t frames_held(const struct frames *frames);
size_t frames_wants(const struct frames *frames);
void frames_free(struct frames *frames);

void frames_put_head(uint8_t head[FRAMES_HEAD], uint32_t len);

#endif
