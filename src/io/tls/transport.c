/* SPDX-License-Identifier: MIT
 *
 * transport.c: opening, closing, net.h, and questions about it. See transport.h for the law and
 * transport_private.h for where the rest is.
 */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/tls/message_buffer.h"
#include "io/tls/transport_private.h"

#define QUEUE_BYTES  (UINT64_C(64) << 20)
#define HANDSHAKE_MS 3000u
#define AGAIN_MS     100u
#define KEY_RECORDS  (1u << 22)
#define IO_THREADS   32u
#define IO_PAUSE_MS  200u
#define FAST_LINK    125000000u

static struct transport *transport_of(struct net *net)
{
    return (struct transport *)net; /* net is the first member */
}

uint64_t transport_now(const struct transport *t)
{
    (void)t;
    return uv_hrtime() / 1000000;
}

/* --- net.h --- */

static enum err send_own(struct transport *t, const struct env_iov *pieces, int count, size_t len)
{
    if (t->own_bytes > 0 && t->own_bytes + len > t->options.queue_bytes)
        return ERR_LIMIT;
    struct self_message *message = allocated(malloc(sizeof *message + len));
    message->len = len;
    for (size_t i = 0, at = 0; i < (size_t)count; at += pieces[i++].len)
        if (pieces[i].len > 0)
            memcpy(message->data + at, pieces[i].data, pieces[i].len);
    TAILQ_INSERT_TAIL(&t->own, message, next);
    t->own_bytes += len;
    turn_busy(t);
    return OK;
}

static bool full(const struct transport *t, uint64_t waiting, size_t len)
{
    return waiting > 0 && waiting + len > t->options.queue_bytes;
}

/* Public guests may leave so much unread together; who wants more gets it when others have read. */
static bool public_full(const struct transport *t, const struct conn *conn, size_t len)
{
    uint64_t waiting = len;
    if (conn->identity.role != ROLE_GUEST || len < LARGE)
        return false;
    for (uint32_t slot = 0; slot < TRANSPORT_PEERS; slot++) {
        const struct conn *other = t->slots[slot];
        if (other && other->identity.role == ROLE_GUEST)
            waiting += seal_waiting(other);
    }
    return waiting > PUBLIC_UNSENT;
}

/* Guests are read while their data waits, so they can ask for more. */
static bool guests_full(const struct transport *t, const struct conn *conn, size_t len)
{
    return conn->peer >= TRANSPORT_GUESTS && len >= LARGE &&
           conn->bulk.queue.bytes > GUEST_UNREAD && t->guests_queued > GUESTS_QUEUED;
}

/* Keeps the message for the attempt that it begins. */
static enum err send_later(struct transport *t, struct node_place *node,
                           const struct env_iov *pieces, int count)
{
    uint8_t head[FRAMES_HEAD];
    size_t len = 0;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    if (full(t, node->waiting.bytes, len))
        return ERR_LIMIT;
    frames_put_head(head, (uint32_t)len);
    outbox_add(&node->waiting, head, sizeof head);
    for (int i = 0; i < count; i++)
        outbox_add(&node->waiting, pieces[i].data, pieces[i].len);
    t->status.messages_out++;
    dial(t, node);
    return OK;
}

static enum err send_shared(struct net *net, uint32_t to, const struct env_iov *pieces, int count,
                            struct shared *owner)
{
    struct transport *t = transport_of(net);
    struct node_place *node = to < TRANSPORT_NODES ? node_known(t, to) : NULL;
    struct conn *conn = peer_conn(t, to);
    size_t len = 0;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    if (len > NET_MESSAGE_MAX)
        return ERR_LIMIT;
    if (t->closing)
        return ERR_UNREACHABLE;
    if (len == 0)
        return OK; /* nothing to arrive */
    if (to == net->self && to != 0)
        return send_own(t, pieces, count, len);
    if (data_carries(t, to, &pieces[0]))
        return data_send(t, to, pieces, count, owner);
    if (!conn && node)
        conn = node->attempt;
    if (!conn)
        return node && node->address[0] ? send_later(t, node, pieces, count) : ERR_UNREACHABLE;
    if (full(t, seal_waiting(conn), len) || public_full(t, conn, len) || guests_full(t, conn, len))
        return ERR_LIMIT;
    seal_message(conn, &(struct outgoing){pieces, count, (uint32_t)len, owner});
    return OK;
}

static enum err net_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    return send_shared(net, to, pieces, count, NULL);
}

static void net_listen(struct net *net, void (*deliver)(void *, uint32_t, struct bytes), void *ctx)
{
    struct transport *t = transport_of(net);
    t->deliver = deliver;
    t->deliver_ctx = ctx;
}

static struct net_flow net_flow(struct net *net, uint32_t peer)
{
    const struct conn *conn = peer_conn(transport_of(net), peer);
    if (peer == net->self) {
        struct net_flow sums = transport_of(net)->bulk;
        data_add_flow(transport_of(net), &sums);
        return sums;
    }
    return conn && conn->bulk.agreed ? bulk_flow(conn) : (struct net_flow){0};
}

static const struct net_ops ops = {
    .send = net_send, .listen = net_listen, .flow = net_flow, .send_shared = send_shared};

struct net *transport_net(struct transport *transport)
{
    return &transport->net;
}

/* --- opening --- */

static void free_all(struct transport *t)
{
    for (uint32_t i = 0; i < t->node_room; i++)
        if (t->nodes[i]) {
            INVARIANT(!t->nodes[i]->resolving);
            outbox_clear(&t->nodes[i]->waiting);
            free(t->nodes[i]);
        }
    while (!TAILQ_EMPTY(&t->own)) {
        struct self_message *message = TAILQ_FIRST(&t->own);
        TAILQ_REMOVE(&t->own, message, next);
        free(message);
    }
    outbox_spare_free(&t->spare);
    message_buffers_trim(0);
    pack_end(&t->packing.pack);
    SSL_CTX_free(t->ctx);
    free(t->nodes);
    free(t->dir);
    free(t->name);
    free(t);
}

static struct transport *transport_new(const struct transport_options *options)
{
    struct transport *t = zalloc(sizeof *t);
    t->net = (struct net){.ops = &ops, .self = options->self};
    t->loop = options->loop;
    t->options = *options;
    t->first_guest = TRANSPORT_GUESTS;
    t->generations = (DATA_GUESTS - TRANSPORT_GUESTS) / TRANSPORT_PEERS;
    t->listen_fd = t->spare_fd = -1;
    if (!t->options.queue_bytes)
        t->options.queue_bytes = QUEUE_BYTES;
    if (!t->options.handshake_ms)
        t->options.handshake_ms = HANDSHAKE_MS;
    if (!t->options.again_ms)
        t->options.again_ms = AGAIN_MS;
    if (!t->options.key_records)
        t->options.key_records = KEY_RECORDS;
    if (!t->options.fast_bytes_per_s)
        t->options.fast_bytes_per_s = FAST_LINK;
    if (!t->options.io_threads)
        t->options.io_threads = 4 * uv_available_parallelism();
    if (t->options.io_threads > IO_THREADS)
        t->options.io_threads = IO_THREADS;
    if (!t->options.io_pause_ms)
        t->options.io_pause_ms = IO_PAUSE_MS;
    LIST_INIT(&t->conns);
    TAILQ_INIT(&t->flush);
    TAILQ_INIT(&t->again);
    TAILQ_INIT(&t->anybody);
    TAILQ_INIT(&t->shaking);
    TAILQ_INIT(&t->own);
    return t;
}

enum err transport_open(const struct transport_options *options, struct transport **out,
                        struct store_error *error)
{
    struct transport *t = transport_new(options);
    t->dir = allocated(strdup(options->dir));
    t->name = allocated(strdup(options->name));
    enum err err = identity_context(t->dir, t->name, options->strangers, &t->ctx, error);
    if (!err && options->listen)
        err = listen_open(t, error);
    if (err) {
        free_all(t);
        return err;
    }
    t->options.dir = t->options.name = t->options.listen = NULL; /* the caller's; not kept */
    turn_start(t);
    *out = t;
    return OK;
}

struct transport *transport_for_data(const struct transport_options *options,
                                     struct transport *parent)
{
    struct transport *t = transport_new(options);
    t->data.parent = parent;
    t->first_guest = DATA_GUESTS;
    t->generations = DATA_SPAN / TRANSPORT_PEERS;
    turn_start(t);
    return t;
}

void transport_use(struct transport *t, SSL_CTX *fresh)
{
    struct conn *conn;
    if (fresh) {
        SSL_CTX_free(t->ctx); /* connections that stand hold it as long as they do */
        t->ctx = fresh;
        t->revoked = false;
        for (uint32_t i = 0; i < t->node_room; i++)
            if (t->nodes[i])
                t->nodes[i]->refuses = false; /* that was another certificate */
    }
    LIST_FOREACH(conn, &t->conns, all)
    if (conn->state != CONN_ENDED && conn->identity.role && verify_revokes(t, &conn->identity)) {
        t->status.refused_certificate++;
        conn_end(conn);
    }
    data_renew(t);
}

enum err transport_renew(struct transport *t, struct store_error *error)
{
    SSL_CTX *fresh = NULL;
    enum err err = identity_context(t->dir, t->name, t->options.strangers, &fresh, error);
    transport_use(t, fresh);
    return err;
}

/* --- questions --- */

const char *transport_address(const struct transport *transport)
{
    return transport->address;
}

void transport_place(struct transport *t, uint32_t number, const char *address)
{
    if (number == 0 || number >= TRANSPORT_NODES)
        return;
    struct node_place *node = node_of(t, number);
    if (strcmp(node->address, address ? address : "") == 0)
        return;
    snprintf(node->address, sizeof node->address, "%s", address ? address : "");
    if (t->data.child)
        transport_place(t->data.child, number, address);
    node->trouble[0] = 0;
    node->next_ms = 0;
    dial_forget(node);
    if (node->attempt)
        conn_end(node->attempt); /* it is on its way to the wrong place */
    if (node->waiting.bytes > 0)
        dial(t, node);
}

const struct identity *transport_who(const struct transport *transport, uint32_t peer)
{
    const struct conn *conn = peer_conn(transport, peer);
    if (!conn && transport->data.child)
        conn = peer_conn(transport->data.child, peer);
    return conn ? &conn->identity : NULL;
}

struct shared *transport_owner(const struct transport *t, struct bytes message)
{
    if (t->delivered && t->delivered == message.data)
        return t->delivered_owner;
    return t->data.child ? transport_owner(t->data.child, message) : NULL;
}

void transport_drop(struct transport *transport, uint32_t peer)
{
    struct conn *conn = peer_conn(transport, peer);
    if (conn)
        conn_end(conn);
    if (transport->data.child)
        transport_drop(transport->data.child, peer);
}

const char *transport_trouble(const struct transport *transport, uint32_t number)
{
    const struct node_place *node = node_known(transport, number);
    return node ? node->trouble : "";
}

bool transport_refused(const struct transport *transport, uint32_t number)
{
    const struct node_place *node = node_known(transport, number);
    return node && node->refuses;
}

bool transport_revoked(const struct transport *transport)
{
    return transport->revoked;
}

void transport_status(const struct transport *transport, struct transport_status *out)
{
    *out = transport->status;
    out->guests = transport->guests;
    out->public_guests = transport->public_guests;
    out->peers = 0;
    for (uint32_t i = 0; i < transport->node_room; i++)
        out->peers += transport->nodes[i] && transport->nodes[i]->conn;
    data_add_status(transport, out);
}

void transport_clients(const struct transport *t, void (*each)(void *ctx, uint32_t peer), void *ctx)
{
    for (uint32_t slot = 0; slot < TRANSPORT_PEERS; slot++)
        if (t->slots[slot] && t->slots[slot]->identity.role)
            each(ctx, t->slots[slot]->peer);
}

void transport_public(const struct transport *t,
                      void (*each)(void *ctx, const struct identity *who, const char *host),
                      void *ctx)
{
    for (uint32_t slot = 0; slot < TRANSPORT_PEERS; slot++) {
        const struct conn *conn = t->slots[slot];
        struct sockaddr_storage address;
        socklen_t len = sizeof address;
        char host[RECORD_ADDR_MAX] = "";
        if (!conn || conn->identity.role != ROLE_GUEST)
            continue;
        if (getpeername(conn->fd, (struct sockaddr *)&address, &len) == 0)
            getnameinfo((struct sockaddr *)&address, len, host, sizeof host, NULL, 0,
                        NI_NUMERICHOST);
        each(ctx, &conn->identity, host);
    }
}

/* --- closing --- */

void transport_free_when_empty(struct transport *t)
{
    if (!t->closing || t->count > 0)
        return;
    if (!uv_is_closing((uv_handle_t *)&t->timer))
        turn_stop(t);
    if (t->handles > 0)
        return;
    void (*done)(void *ctx) = t->done;
    void *ctx = t->done_ctx;
    free_all(t);
    done(ctx);
}

static void on_grace(uv_timer_t *timer)
{
    struct transport *t = timer->data;
    struct conn *conn;
    LIST_FOREACH(conn, &t->conns, all)
    conn_end(conn);
}

void transport_close(struct transport *t, uint64_t grace_ms, void (*done)(void *ctx), void *ctx)
{
    struct conn *conn;
    INVARIANT(!t->closing);
    t->closing = true;
    t->done = done;
    t->done_ctx = ctx;
    listen_close(t);
    data_close(t, grace_ms);
    for (uint32_t i = 0; i < t->node_room; i++)
        if (t->nodes[i])
            dial_forget(t->nodes[i]);
    LIST_FOREACH(conn, &t->conns, all)
    {
        if (conn->state == CONN_OPEN)
            conn_retire(conn);
        else if (conn->state != CONN_RETIRED)
            conn_end(conn);
    }
    uv_timer_start(&t->grace, on_grace, grace_ms, 0);
    if (t->count == 0)
        turn_stop(t);
}
