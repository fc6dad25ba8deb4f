/* SPDX-License-Identifier: MIT
 *
 * data.c: see data.h.
 */
#include "io/tls/data.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/wire/message.h"
#include "io/tls/transport_private.h"
#include "io/uv/mailbox.h"
#include "io/uv/thread.h"

#define MAGIC_FIRST  0xfdu /* begins no TLS record */
#define MAGIC_SECOND 'D'
#define COPY_MOST    (64u << 10) /* a longer message is not copied: its loop waits for the parent */
#define UPWARD_MOST  (4u << 20)  /* bytes that wait for the parent; beyond, likewise */
#define SOCKET_BYTES (64u << 10) /* what a socket that waits for its loop counts as */

struct data_guest {
    uint32_t peer;
    struct identity identity;
};

struct data_loop {
    struct mailbox *down, *up; /* to the thread; to the parent */
    /* the parent's */
    struct transport *parent;
    pthread_t thread;
    struct data_guest *guests[TRANSPORT_PEERS];
    /* the thread's */
    uv_loop_t loop;
    uv_prepare_t publisher;
    struct transport *transport;
    /* under the mutex */
    pthread_mutex_t mutex;
    struct transport_status status;
    struct net_flow flow;
};

/* What crosses between the threads. */
struct crossing {
    struct loop_task task;
    void (*act)(const struct crossing *crossing);
    struct data_loop *loop;
    uint32_t peer;
    union {
        struct bytes bytes; /* a message, an address or an identity; posted, it lies in `copy` */
        int fd;
        SSL_CTX *context;
        uint64_t grace_ms;
    };
    uint64_t copy[];
};

static void arrive(struct loop_task *task)
{
    struct crossing *crossing = OWNER(task, struct crossing, task);
    crossing->act(crossing);
    free(crossing);
}

static struct crossing *crossing_new(struct data_loop *loop, void (*act)(const struct crossing *),
                                     uint32_t peer, size_t len)
{
    struct crossing *crossing = allocated(malloc(sizeof *crossing + len));
    *crossing = (struct crossing){.task = {.run = arrive, .bytes = sizeof *crossing + len},
                                  .act = act,
                                  .loop = loop,
                                  .peer = peer,
                                  .bytes = {(const uint8_t *)crossing->copy, len}};
    return crossing;
}

static struct crossing *crossing_with(struct data_loop *loop, void (*act)(const struct crossing *),
                                      uint32_t peer, struct bytes bytes)
{
    struct crossing *crossing = crossing_new(loop, act, peer, bytes.len);
    memcpy(crossing->copy, bytes.data, bytes.len);
    return crossing;
}

bool data_is_chunk_message(const void *start, size_t len)
{
    struct cursor c = cursor_over(start, len);
    get_bytes(&c, 6);
    uint32_t kind = get_u16(&c);
    return len >= WIRE_PREFIX && (kind == MESSAGE_CHUNK_REQUEST || kind == MESSAGE_CHUNK_ANSWER);
}

/* --- from a loop, on the parent's thread --- */

static void parent_deliver(const struct crossing *crossing)
{
    const struct transport *t = crossing->loop->parent;
    if (t->deliver && !t->closing)
        t->deliver(t->deliver_ctx, crossing->peer, crossing->bytes);
}

static void parent_deliver_waited(void *crossing)
{
    parent_deliver(crossing);
}

static void parent_joined(const struct crossing *crossing)
{
    struct transport *t = crossing->loop->parent;
    if (crossing->peer < TRANSPORT_NODES) {
        struct node_place *node = node_of(t, crossing->peer);
        memcpy(&node->data_identity, crossing->copy, sizeof node->data_identity);
        return;
    }
    struct data_guest **slot = &crossing->loop->guests[crossing->peer % TRANSPORT_PEERS];
    free(*slot); /* its end is told a little later than the slot is free */
    *slot = zalloc(sizeof **slot);
    (*slot)->peer = crossing->peer;
    memcpy(&(*slot)->identity, crossing->copy, sizeof(struct identity));
    INVARIANT((*slot)->identity.role && (*slot)->identity.role != ROLE_GUEST); /* DC2 */
    if (t->options.joined && !t->closing)
        t->options.joined(t->options.ctx, crossing->peer, &(*slot)->identity);
}

static void parent_lost(const struct crossing *crossing)
{
    struct transport *t = crossing->loop->parent;
    if (crossing->peer < TRANSPORT_NODES) {
        struct node_place *node = node_of(t, crossing->peer);
        node->data_identity.role = 0;
        node->lost |= !node->conn && !node->attempt; /* DC5 */
        peers_tell_lost(t, node);
        return;
    }
    struct data_guest **slot = &crossing->loop->guests[crossing->peer % TRANSPORT_PEERS];
    if (*slot && (*slot)->peer == crossing->peer) {
        free(*slot);
        *slot = NULL;
    }
    if (t->options.lost && !t->closing)
        t->options.lost(t->options.ctx, crossing->peer);
}

struct revocation {
    const struct transport *parent;
    uint64_t serial;
    bool revoked;
};

static void parent_revoked(void *ctx)
{
    struct revocation *asked = ctx;
    const struct transport_options *options = &asked->parent->options;
    asked->revoked = options->revoked && options->revoked(options->ctx, asked->serial);
}

static void loop_free(void *ctx)
{
    struct data_loop *loop = ctx;
    struct transport *t = loop->parent;
    for (uint32_t slot = 0; slot < TRANSPORT_PEERS; slot++)
        free(loop->guests[slot]);
    pthread_mutex_destroy(&loop->mutex);
    free(loop);
    t->handles--;
    transport_free_when_empty(t);
}

static void parent_ended(const struct crossing *crossing)
{
    struct data_loop *loop = crossing->loop;
    INVARIANT(loop->parent->closing);
    pthread_join(loop->thread, NULL);
    for (uint32_t i = 0; i < DATA_LOOPS_MAX; i++)
        if (loop->parent->data.loops[i] == loop)
            loop->parent->data.loops[i] = NULL;
    mailbox_close(loop->up, loop_free, loop);
}

/* --- on a loop's thread --- */

static void on_message(void *ctx, uint32_t from, struct bytes message)
{
    struct data_loop *loop = ctx;
    INVARIANT(data_is_chunk_message(message.data, message.len)); /* DC1 */
    if (message.len <= COPY_MOST && mailbox_bytes(loop->up) < UPWARD_MOST)
        mailbox_post(loop->up, &crossing_with(loop, parent_deliver, from, message)->task);
    else
        mailbox_call(loop->up, parent_deliver_waited,
                     &(struct crossing){.loop = loop, .peer = from, .bytes = message});
}

static void on_joined(void *ctx, uint32_t peer, const struct identity *identity)
{
    struct data_loop *loop = ctx;
    struct bytes who = {(const uint8_t *)identity, sizeof *identity};
    mailbox_post(loop->up, &crossing_with(loop, parent_joined, peer, who)->task);
}

static void on_lost(void *ctx, uint32_t peer)
{
    struct data_loop *loop = ctx;
    mailbox_post(loop->up, &crossing_new(loop, parent_lost, peer, 0)->task);
}

static bool is_revoked(void *ctx, uint64_t serial)
{
    struct data_loop *loop = ctx;
    struct revocation asked = {.parent = loop->parent, .serial = serial};
    mailbox_call(loop->up, parent_revoked, &asked);
    return asked.revoked;
}

/* What cannot be sent is lost, as on the network. */
static void loop_send(const struct crossing *crossing)
{
    struct net *net = transport_net(crossing->loop->transport);
    struct env_iov piece = {(void *)(uintptr_t)crossing->bytes.data, crossing->bytes.len};
    (void)net->ops->send(net, crossing->peer, &piece, 1);
}

static void loop_accept(const struct crossing *crossing)
{
    listen_take(crossing->loop->transport, crossing->fd);
}

static void loop_place(const struct crossing *crossing)
{
    transport_place(crossing->loop->transport, crossing->peer, (const char *)crossing->bytes.data);
}

static void loop_drop(const struct crossing *crossing)
{
    transport_drop(crossing->loop->transport, crossing->peer);
}

static void loop_renew(const struct crossing *crossing)
{
    transport_use(crossing->loop->transport, crossing->context);
}

static void loop_closed(void *ctx)
{
    struct data_loop *loop = ctx;
    loop->transport = NULL;
    uv_close((uv_handle_t *)&loop->publisher, NULL);
    mailbox_close(loop->down, NULL, NULL);
}

static void loop_close(const struct crossing *crossing)
{
    transport_close(crossing->loop->transport, crossing->grace_ms, loop_closed, crossing->loop);
}

static void publish(uv_prepare_t *publisher)
{
    struct data_loop *loop = OWNER(publisher, struct data_loop, publisher);
    pthread_mutex_lock(&loop->mutex);
    transport_status(loop->transport, &loop->status);
    loop->flow = loop->transport->bulk;
    pthread_mutex_unlock(&loop->mutex);
}

static void open_transport(const struct crossing *crossing)
{
    struct data_loop *loop = crossing->loop;
    struct transport_options options;
    memcpy(&options, crossing->copy, sizeof options);
    options.loop = &loop->loop;
    options.joined = on_joined;
    options.lost = on_lost;
    options.revoked = is_revoked;
    options.ctx = loop;
    loop->transport = transport_for_data(&options, DATA_GUESTS + crossing->peer * DATA_SPAN);
    loop->transport->net.ops->listen(&loop->transport->net, on_message, loop);
    INVARIANT(uv_prepare_init(&loop->loop, &loop->publisher) == 0);
    INVARIANT(uv_prepare_start(&loop->publisher, publish) == 0);
}

static void *run_loop(void *ctx)
{
    struct data_loop *loop = ctx;
    uv_run(&loop->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&loop->loop) == 0);
    mailbox_post(loop->up, &crossing_new(loop, parent_ended, 0, 0)->task);
    return NULL;
}

/* --- starting a loop --- */

static void post_context(struct data_loop *loop)
{
    struct crossing *crossing = crossing_new(loop, loop_renew, 0, 0);
    crossing->context = loop->parent->ctx;
    INVARIANT(SSL_CTX_up_ref(crossing->context) == 1);
    mailbox_post(loop->down, &crossing->task);
}

static void post_place(struct data_loop *loop, uint32_t number, const char *address)
{
    struct bytes text = {(const uint8_t *)address, strlen(address) + 1};
    mailbox_post(loop->down, &crossing_with(loop, loop_place, number, text)->task);
}

static bool start_thread(struct data_loop *loop)
{
    if (uv_loop_init(&loop->loop) != 0)
        return false;
    loop->down = mailbox_new(&loop->loop);
    if (thread_start(&loop->thread, "data-loop", run_loop, loop))
        return true;
    mailbox_close(loop->down, NULL, NULL);
    uv_run(&loop->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&loop->loop) == 0);
    return false;
}

/* NULL: the system allows no more threads or descriptors. */
static struct data_loop *loop_at(struct transport *t, uint32_t index)
{
    INVARIANT(index < t->options.data_loops && !t->data.is_loop && !t->closing);
    if (t->data.loops[index])
        return t->data.loops[index];
    struct data_loop *loop = zalloc(sizeof *loop);
    if (!start_thread(loop)) {
        free(loop);
        return NULL;
    }
    loop->parent = t;
    loop->up = mailbox_new(t->loop);
    pthread_mutex_init(&loop->mutex, NULL);
    t->handles++;
    struct bytes options = {(const uint8_t *)&t->options, sizeof t->options};
    mailbox_post(loop->down, &crossing_with(loop, open_transport, index, options)->task);
    post_context(loop);
    for (uint32_t i = 0; i < t->node_room; i++)
        if (t->nodes[i] && t->nodes[i]->address[0])
            post_place(loop, i, t->nodes[i]->address);
    return t->data.loops[index] = loop;
}

/* DC3 */
static uint32_t index_of(const struct transport *t, uint32_t peer)
{
    INVARIANT(peer < TRANSPORT_NODES || peer >= DATA_GUESTS);
    return (peer < TRANSPORT_NODES ? peer : (peer - DATA_GUESTS) / DATA_SPAN) %
           t->options.data_loops;
}

/* The running loop that would have the peer's data connection, or NULL. */
static struct data_loop *loop_of(const struct transport *t, uint32_t peer)
{
    bool may_have = peer < TRANSPORT_NODES || peer >= DATA_GUESTS;
    return may_have ? t->data.loops[index_of(t, peer)] : NULL;
}

/* --- the preamble --- */

/* If it does not leave whole, the handshake fails. */
void data_announce(const struct conn *conn)
{
    uint32_t self = conn->transport->net.self;
    const uint8_t preamble[DATA_PREAMBLE] = {MAGIC_FIRST, MAGIC_SECOND, (uint8_t)(self >> 8),
                                             (uint8_t)self};
    INVARIANT(conn->transport->data.is_loop && !conn->server);
    (void)!send(conn->fd, preamble, sizeof preamble, MSG_DONTWAIT | MSG_NOSIGNAL);
}

static bool hand_over(const struct conn *conn)
{
    struct transport *t = conn->transport;
    uint32_t node = (uint32_t)conn->preamble.bytes[2] << 8 | conn->preamble.bytes[3];
    struct data_loop *loop =
        loop_at(t, node ? index_of(t, node) : t->data.turn++ % t->options.data_loops);
    if (!loop || mailbox_bytes(loop->down) > t->options.queue_bytes)
        return false;
    int fd = fcntl(conn->fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0)
        return false;
    struct crossing *crossing = crossing_new(loop, loop_accept, 0, 0);
    crossing->fd = fd;
    crossing->task.bytes = SOCKET_BYTES;
    mailbox_post(loop->down, &crossing->task);
    return true;
}

bool data_diverts(struct conn *conn)
{
    struct transport *t = conn->transport;
    uint8_t first = 0;
    if (t->data.is_loop || !conn->server || conn->preamble.absent)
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
    if (t->data.is_loop)
        return false;
    return to >= DATA_GUESTS ||
           (to < TRANSPORT_NODES && data_is_chunk_message(first->data, first->len));
}

enum err data_send(struct transport *t, uint32_t to, const struct env_iov *pieces, int count)
{
    const struct node_place *node = node_known(t, to);
    size_t len = 0, at = 0;
    if (!data_is_chunk_message(pieces[0].data, pieces[0].len) || /* DC1 */
        (!data_who(t, to) && !(node && node->address[0])))
        return ERR_UNREACHABLE;
    struct data_loop *loop = loop_at(t, index_of(t, to));
    if (!loop || mailbox_bytes(loop->down) > t->options.queue_bytes)
        return ERR_LIMIT;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    struct crossing *crossing = crossing_new(loop, loop_send, to, len);
    for (int i = 0; i < count; at += pieces[i++].len)
        if (pieces[i].len)
            memcpy((uint8_t *)crossing->copy + at, pieces[i].data, pieces[i].len);
    mailbox_post(loop->down, &crossing->task);
    return OK;
}

const struct identity *data_who(const struct transport *t, uint32_t peer)
{
    const struct node_place *node = node_known(t, peer);
    if (node)
        return node->data_identity.role ? &node->data_identity : NULL;
    const struct data_loop *loop = loop_of(t, peer);
    const struct data_guest *guest = loop ? loop->guests[peer % TRANSPORT_PEERS] : NULL;
    return guest && guest->peer == peer ? &guest->identity : NULL;
}

void data_place(struct transport *t, uint32_t number, const char *address)
{
    for (uint32_t i = 0; i < DATA_LOOPS_MAX && !t->closing; i++)
        if (t->data.loops[i])
            post_place(t->data.loops[i], number, address);
}

void data_drop(struct transport *t, uint32_t peer)
{
    struct data_loop *loop = t->closing ? NULL : loop_of(t, peer);
    if (loop)
        mailbox_post(loop->down, &crossing_new(loop, loop_drop, peer, 0)->task);
}

void data_renew(struct transport *t)
{
    for (uint32_t i = 0; i < DATA_LOOPS_MAX && !t->closing; i++)
        if (t->data.loops[i])
            post_context(t->data.loops[i]);
}

void data_close(struct transport *t, uint64_t grace_ms)
{
    INVARIANT(t->closing); /* so this is the last that the loops get */
    for (uint32_t i = 0; i < DATA_LOOPS_MAX; i++) {
        if (!t->data.loops[i])
            continue;
        struct crossing *crossing = crossing_new(t->data.loops[i], loop_close, 0, 0);
        crossing->grace_ms = grace_ms;
        mailbox_post(t->data.loops[i]->down, &crossing->task);
    }
}

void data_add_status(const struct transport *t, struct transport_status *sum)
{
    for (uint32_t i = 0; i < DATA_LOOPS_MAX; i++) {
        struct data_loop *loop = t->data.loops[i];
        if (!loop)
            continue;
        pthread_mutex_lock(&loop->mutex);
        const struct transport_status one = loop->status;
        pthread_mutex_unlock(&loop->mutex);
        sum->data_connections += one.peers + one.guests;
        sum->messages_in += one.messages_in;
        sum->messages_out += one.messages_out;
        sum->bytes_in += one.bytes_in;
        sum->bytes_out += one.bytes_out;
        sum->refused_handshake += one.refused_handshake;
        sum->refused_certificate += one.refused_certificate;
        sum->refused_message += one.refused_message;
        sum->refused_full += one.refused_full;
        sum->broken += one.broken;
    }
}

void data_add_flow(const struct transport *t, struct net_flow *sum)
{
    for (uint32_t i = 0; i < DATA_LOOPS_MAX; i++) {
        struct data_loop *loop = t->data.loops[i];
        if (!loop)
            continue;
        pthread_mutex_lock(&loop->mutex);
        sum->sent += loop->flow.sent;
        sum->arrived += loop->flow.arrived;
        sum->received += loop->flow.received;
        pthread_mutex_unlock(&loop->mutex);
    }
}
