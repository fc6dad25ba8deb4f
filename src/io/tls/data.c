/* SPDX-License-Identifier: MIT
 *
 * data.c: see data.h.
 */
#include "io/tls/data.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>

#include "core/base/assert.h"
#include "core/wire/message.h"
#include "io/tls/transport_private.h"

#define MAGIC_FIRST  0xfdu /* begins no TLS record */
#define MAGIC_SECOND 'D'

bool data_is_chunk_message(const void *start, size_t len)
{
    struct cursor c = cursor_over(start, len);
    get_bytes(&c, 6);
    uint32_t kind = get_u16(&c);
    return len >= WIRE_PREFIX && (kind == MESSAGE_CHUNK_REQUEST || kind == MESSAGE_CHUNK_ANSWER);
}

/* --- the child's callbacks; `ctx` is the parent --- */

static void on_message(void *ctx, uint32_t from, struct bytes message)
{
    const struct transport *t = ctx;
    INVARIANT(data_is_chunk_message(message.data, message.len)); /* DC1 */
    if (t->deliver)
        t->deliver(t->deliver_ctx, from, message);
}

static void on_joined(void *ctx, uint32_t peer, const struct identity *identity)
{
    const struct transport *t = ctx;
    INVARIANT(identity->role && identity->role != ROLE_GUEST); /* DC2 */
    if (peer >= DATA_GUESTS && t->options.joined)
        t->options.joined(t->options.ctx, peer, identity);
}

static void on_lost(void *ctx, uint32_t peer)
{
    struct transport *t = ctx;
    if (peer < TRANSPORT_NODES) {
        struct node_place *node = node_of(t, peer);
        node->lost |= !node->conn && !node->attempt; /* DC3 */
        peers_tell_lost(t, node);
    } else if (t->options.lost) {
        t->options.lost(t->options.ctx, peer);
    }
}

static bool is_revoked(void *ctx, uint64_t serial)
{
    const struct transport *t = ctx;
    return t->options.revoked && t->options.revoked(t->options.ctx, serial);
}

static void on_closed(void *ctx)
{
    struct transport *t = ctx;
    t->data.child = NULL;
    t->handles--;
    transport_free_when_empty(t);
}

static struct transport *child_of(struct transport *t)
{
    INVARIANT(!t->data.parent && !t->closing);
    if (t->data.child)
        return t->data.child;
    struct transport_options options = t->options;
    options.joined = on_joined;
    options.lost = on_lost;
    options.revoked = is_revoked;
    options.ctx = t;
    struct transport *child = t->data.child = transport_for_data(&options, t);
    t->handles++;
    child->net.ops->listen(&child->net, on_message, t);
    data_renew(t);
    for (uint32_t i = 0; i < t->node_room; i++)
        if (t->nodes[i])
            transport_place(child, i, t->nodes[i]->address);
    return child;
}

/* --- the preamble --- */

/* If it does not leave whole, the handshake fails. */
void data_announce(const struct conn *conn)
{
    uint32_t self = conn->transport->net.self;
    const uint8_t preamble[DATA_PREAMBLE] = {MAGIC_FIRST, MAGIC_SECOND, (uint8_t)(self >> 8),
                                             (uint8_t)self};
    INVARIANT(conn->transport->data.parent && !conn->server);
    (void)!send(conn->fd, preamble, sizeof preamble, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static bool hand_over(const struct conn *conn)
{
    int fd = fcntl(conn->fd, F_DUPFD_CLOEXEC, 0);
    if (fd >= 0)
        listen_take(child_of(conn->transport), fd);
    return fd >= 0;
}

bool data_diverts(struct conn *conn)
{
    struct transport *t = conn->transport;
    uint8_t first = 0;
    if (t->data.parent || !conn->server || conn->preamble.absent)
        return false;
    conn->preamble.absent =
        !conn->preamble.len &&
        (recv(conn->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) != 1 || first != MAGIC_FIRST);
    if (conn->preamble.absent)
        return false;
    INVARIANT(conn->preamble.len < DATA_PREAMBLE);
    ssize_t got = recv(conn->fd, conn->preamble.bytes + conn->preamble.len,
                       DATA_PREAMBLE - conn->preamble.len, MSG_DONTWAIT);
    bool stands = got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
    conn->preamble.len += got > 0 ? (uint32_t)got : 0;
    if (stands && conn->preamble.len < DATA_PREAMBLE) {
        conn_update(conn);
        return true;
    }
    if (!stands || conn->preamble.bytes[1] != MAGIC_SECOND)
        t->status.refused_handshake++;
    else if (!hand_over(conn))
        t->status.refused_full++;
    conn_end(conn);
    return true;
}

/* --- for transport.c --- */

bool data_carries(const struct transport *t, uint32_t to, const struct env_iov *first)
{
    if (t->data.parent)
        return false;
    return to >= DATA_GUESTS ||
           (to < TRANSPORT_NODES && data_is_chunk_message(first->data, first->len));
}

enum err data_send(struct transport *t, uint32_t to, const struct env_iov *pieces, int count,
                   struct shared *owner)
{
    if (!data_is_chunk_message(pieces[0].data, pieces[0].len)) /* DC1 */
        return ERR_UNREACHABLE;
    return net_send_shared(&child_of(t)->net, to, pieces, count, owner);
}

void data_renew(struct transport *t)
{
    if (!t->data.child)
        return;
    INVARIANT(SSL_CTX_up_ref(t->ctx) == 1);
    transport_use(t->data.child, t->ctx);
}

void data_close(struct transport *t, uint64_t grace_ms)
{
    if (t->data.child)
        transport_close(t->data.child, grace_ms, on_closed, t);
}

void data_add_status(const struct transport *t, struct transport_status *sum)
{
    struct transport_status child;
    if (!t->data.child)
        return;
    transport_status(t->data.child, &child);
    sum->data_connections += child.peers + child.guests;
    sum->messages_in += child.messages_in;
    sum->messages_out += child.messages_out;
    sum->bytes_in += child.bytes_in;
    sum->bytes_out += child.bytes_out;
    sum->refused_handshake += child.refused_handshake;
    sum->refused_certificate += child.refused_certificate;
    sum->refused_message += child.refused_message;
    sum->refused_full += child.refused_full;
    sum->broken += child.broken;
}

void data_add_flow(const struct transport *t, struct net_flow *sum)
{
    if (!t->data.child)
        return;
    sum->sent += t->data.child->bulk.sent;
    sum->arrived += t->data.child->bulk.arrived;
    sum->received += t->data.child->bulk.received;
}
