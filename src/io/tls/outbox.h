/* SPDX-License-Identifier: MIT
 *
 * outbox.h: bytes that wait to go out. A chunk has a copy of at most a TLS record, or refers to any
 * number of bytes in a shared buffer.
 */
#ifndef PACTFS_IO_TLS_OUTBOX_H
#define PACTFS_IO_TLS_OUTBOX_H

#include <sys/uio.h>

#include "core/base/bytes.h"

#define OUTBOX_CHUNK 16384u /* a record's plaintext at most (RFC 8446, 5.1) */
#define OUTBOX_SPARE 64u

struct outbox_chunk {
    struct outbox_chunk *next;
    uint32_t start, end;
    uint8_t *data;
    struct shared *owner; /* of data; NULL: OUTBOX_CHUNK bytes follow this struct */
};

/* Chunks that are not in use, shared by all outboxes. */
struct outbox_spare {
    struct outbox_chunk *first;
    uint32_t count;
};

struct outbox {
    struct outbox_spare *spare;
    struct outbox_chunk *first, *last;
    uint64_t bytes;
};

void outbox_add(struct outbox *outbox, const void *data, size_t len);
/* Likewise by a reference to `owner`, unless that is NULL or the bytes are few. */
void outbox_share(struct outbox *outbox, struct bytes bytes, struct shared *owner);
/* The first bytes, as many as are in one piece; none when it is empty. */
struct bytes outbox_peek(const struct outbox *outbox);
/* As many of the first chunks as fit; returns how many. */
int outbox_pieces(const struct outbox *outbox, struct iovec *pieces, int most);
void outbox_consume(struct outbox *outbox, size_t len);
/* Everything in `from`, behind what is in `to`. */
void outbox_move(struct outbox *to, struct outbox *from);
/* Likewise its first `len` bytes. Only short pieces are copied, which then share a record. */
void outbox_move_first(struct outbox *to, struct outbox *from, size_t len);
/* Likewise its first chunk. This allocates and frees nothing, so any thread may do it. */
void outbox_move_chunk(struct outbox *to, struct outbox *from);
void outbox_clear(struct outbox *outbox);
void outbox_spare_free(struct outbox_spare *spare);

#endif
