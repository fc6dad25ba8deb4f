/* SPDX-License-Identifier: MIT
 *
 * data.h: data connections, which carry the messages of chunk servers.
 *
 * They belong to a second transport on the same loop, the *child*, which is made when it is first
 * needed. The user sees only its *parent*.
 *
 * A data connection goes to the node's port, and begins with DATA_PREAMBLE bytes before TLS: two
 * fixed ones, and the dialling node's number (big-endian; 0: a client), by which release 0.4
 * chooses a thread. The listener passes such a socket to the child. The bytes prove nothing.
 *
 * Invariants
 *   DC1  Chunk messages to another node, and answers to a client's data connection, leave by the
 *        child. A data connection carries nothing else: no heartbeat and no lease.
 *   DC2  The child admits nodes and clients as the parent would, and no stranger or public guest.
 *   DC3  The end of a data connection says nothing about sessions and views. So a node is told as
 *        lost for it only when the parent has no connection to that node.
 */
#ifndef PACTFS_IO_TLS_DATA_H
#define PACTFS_IO_TLS_DATA_H

#include "io/tls/transport.h"

#define DATA_PREAMBLE 4u
/* The peer numbers of clients' data connections begin here; there are DATA_SPAN of them. */
#define DATA_GUESTS (UINT32_C(1) << 31)
#define DATA_SPAN   (UINT32_C(1) << 27)

struct conn;

/* Of a transport. */
struct data_side {
    struct transport *parent, *child; /* at most one of them */
};

/* Of an accepted connection. */
struct data_preamble {
    bool absent;
    uint32_t len;
    uint8_t bytes[DATA_PREAMBLE];
};

/* By the prefix at the start of these bytes (core/wire/message.h). */
bool data_is_chunk_message(const void *start, size_t len);

/* --- of the child --- */

/* It needs transport_use before its first connection. */
struct transport *transport_for_data(const struct transport_options *options,
                                     struct transport *parent);
/* transport_renew with this context, of which it takes a reference; NULL keeps the old one. */
void transport_use(struct transport *t, SSL_CTX *fresh);
/* An accepted socket; it may be closed at once. */
void listen_take(struct transport *t, int fd);
/* TCP has connected. */
void data_announce(const struct conn *conn);

/* --- of the parent --- */

/* An accepted socket can be read. True: it is not to begin TLS here; it may have ended. */
bool data_diverts(struct conn *conn);
/* DC1: is that message data_send's to send? */
bool data_carries(const struct transport *t, uint32_t to, const struct env_iov *first);
enum err data_send(struct transport *t, uint32_t to, const struct env_iov *pieces, int count,
                   struct shared *owner);
/* As the functions of transport.h, for the child. */
void data_renew(struct transport *t);
void data_close(struct transport *t, uint64_t grace_ms);
/* Adds the child's counters. */
void data_add_status(const struct transport *t, struct transport_status *sum);
void data_add_flow(const struct transport *t, struct net_flow *sum);

#endif
