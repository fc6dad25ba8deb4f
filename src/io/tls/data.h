/* SPDX-License-Identifier: MIT
 *
 * data.h: data connections, which carry the messages of chunk servers, and the data loops that
 * serve them.
 *
 * A data loop is a thread with a transport of its own, which does TLS and the socket calls. The
 * transport that the user opened is its *parent*. Messages cross between the two by mailboxes, so
 * the user sees one net on one thread. A loop starts when it gets its first connection.
 *
 * A data connection goes to the node's port, and begins with DATA_PREAMBLE bytes before TLS: two
 * fixed ones, and the dialling node's number (big-endian; 0: a client). By them the listener passes
 * the socket to a loop before any TLS state exists. They prove nothing.
 *
 * Invariants
 *   DC1  Chunk messages to another node, and answers to a client's data connection, leave by a data
 *        loop. A data connection carries nothing else: no heartbeat and no lease.
 *   DC2  A data loop admits nodes and clients as the parent would, and no stranger or public guest.
 *   DC3  One loop has all data connections with a node, so T5 holds for them.
 *   DC4  The parent waits for a data loop only after that has ended. A data loop may wait for the
 *        parent.
 *   DC5  The end of a data connection says nothing about sessions and views. So a node is told as
 *        lost for it only when the parent has no connection to that node.
 */
#ifndef PACTFS_IO_TLS_DATA_H
#define PACTFS_IO_TLS_DATA_H

#include "io/tls/transport.h"

#define DATA_LOOPS_MAX 8u
#define DATA_PREAMBLE  4u
/* The peer numbers of clients' data connections begin here; each loop has DATA_SPAN of them. */
#define DATA_GUESTS (UINT32_C(1) << 31)
#define DATA_SPAN   (UINT32_C(1) << 27)

struct conn;
struct data_loop;

/* Of a transport. */
struct data_side {
    bool is_loop;                            /* it is a data loop's, and has no loops */
    struct data_loop *loops[DATA_LOOPS_MAX]; /* NULL: not started */
    uint32_t turn;                           /* for the next client */
};

/* Of an accepted connection. */
struct data_preamble {
    bool absent;
    uint32_t len;
    uint8_t bytes[DATA_PREAMBLE];
};

/* By the prefix at the start of these bytes (core/wire/message.h). */
bool data_is_chunk_message(const void *start, size_t len);

/* --- of a data loop's transport --- */

/* It needs transport_use before its first connection. */
struct transport *transport_for_data(const struct transport_options *options, uint32_t first_guest);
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
enum err data_send(struct transport *t, uint32_t to, const struct env_iov *pieces, int count);
/* As the functions of transport.h, for all data loops. */
const struct identity *data_who(const struct transport *t, uint32_t peer);
void data_place(struct transport *t, uint32_t number, const char *address);
void data_drop(struct transport *t, uint32_t peer);
void data_renew(struct transport *t);
void data_close(struct transport *t, uint64_t grace_ms);
/* Adds the loops' counters, as of their last turn. */
void data_add_status(const struct transport *t, struct transport_status *sum);
void data_add_flow(const struct transport *t, struct net_flow *sum);

#endif
