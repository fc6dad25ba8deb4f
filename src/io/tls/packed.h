/* SPDX-License-Identifier: MIT
 *
 * packed.h: heads of messages made short for a connection; see packed.c.
 */
#ifndef PACTFS_IO_TLS_PACKED_H
#define PACTFS_IO_TLS_PACKED_H

#include "core/env/env.h"
#include "io/tls/bulk.h"
#include "io/tls/pack.h"

/* The protocol (ALPN) of two ends that pack heads: its length, its name. It names the text of
 * pack_text.c, too. */
#define PACKED_PROTOCOL "\x0dpactfs-zstd-1"
#define PACKED_OFFERS   BULK_PROTOCOL PACKED_PROTOCOL /* the better one first */
#define PACKED_LESS     16384u                        /* bytes of a message that is packed */

struct conn;

/* Of a connection. */
struct packed_end {
    bool agreed;       /* both ends can do it */
    bool same_machine; /* both ends have one address */
    struct pack_last sent, received;
    struct pack_last bulk_sent, bulk_received; /* each stream has its own order */
};

/* Of a transport. */
struct packed_work {
    struct pack_work pack;
    uint8_t message[PACK_MOST + PACKED_LESS]; /* while it is delivered */
};

/* To the other end, before the handshake; and whether that took it, after it. */
void packed_offer(struct conn *conn);
void packed_agree(struct conn *conn);
/* Puts the message with its head packed into `plain`, or into the bulk stream's queue; false: it
 * goes as it is. */
bool packed_put(struct conn *conn, bool bulk, const struct env_iov *pieces, int count,
                uint32_t len);
/* *message as it was before it was packed, if it was; false: it is broken. */
bool packed_take(struct conn *conn, struct frame_origin origin, struct bytes *message);

#endif
