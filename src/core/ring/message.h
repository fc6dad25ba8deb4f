/* SPDX-License-Identifier: MIT
 *
 * message.h: the requests and replies of the ring. All have one form:
 *
 *     kind (1 byte), key (8), record, count (1), successors, count (1), closer members
 */
#ifndef PACTFS_CORE_RING_MESSAGE_H
#define PACTFS_CORE_RING_MESSAGE_H

#include "core/ring/record.h"

#define RING_SUCCESSORS  8u /* the length of a successor list */
#define RING_CLOSER      3u
#define RING_MESSAGE_MAX (11u + (1u + RING_SUCCESSORS + RING_CLOSER) * (2u + RING_RECORD_MAX))

/* The numbers are on the wire. */
enum ring_kind {
    /* Between members; `record` is the sender. */
    RING_STATE = 1,  /* reply: the predecessor in `record`, and `successors` */
    RING_NOTIFY = 2, /* the sender may be the receiver's predecessor */
    RING_PING = 3,
    RING_PUT = 4, /* store `record`, which need not be the sender's */
    /* From clients, too. */
    RING_FIND = 5, /* reply: `successors`, and fingers that are `closer` to `key` */
    RING_GET = 6,  /* reply: the `record` of `key`, or an empty one */
    /* Replies. */
    RING_OK = 7,
    RING_BUSY = 8,   /* the member runs, and is in the middle of a step: ask again */
    RING_REFUSED = 9 /* it has not joined yet, or does not store the record */
};

struct ring_message {
    enum ring_kind kind;
    uint64_t key;
    struct ring_record record;
    uint32_t successor_count, closer_count;
    struct ring_record successors[RING_SUCCESSORS], closer[RING_CLOSER];
};

/* Clears all but the unused elements of the lists, which are large. */
void ring_message_init(struct ring_message *message, enum ring_kind kind);

struct bytes ring_message_encode(const struct ring_message *message, uint8_t out[RING_MESSAGE_MAX]);
/* DECODE: also if any signature is wrong. */
enum err ring_message_decode(struct signer *signer, struct bytes bytes, struct ring_message *out);

/* A list of cells' records, with its count in front. Reading a bad one sets cursor->bad, and
 * returns 0. */
void ring_members_put(struct cursor *cursor, const struct ring_record *members, uint32_t count);
uint32_t ring_members_get(struct signer *signer, struct cursor *cursor, struct ring_record *out,
                          uint32_t most);

#endif
