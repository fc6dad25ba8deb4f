/* SPDX-License-Identifier: MIT
 *
 * packed.c: small messages go with their heads packed (pack.h), where both ends of the
 * connection can do it. They find out in TLS's handshake (ALPN), which earlier versions take part
 * in without a word of it.
 *
 * Of a message of PACKED_LESS bytes the head is no matter, and it would have to be copied.
 * That of a multicast packet says only its kind: packing it would add latency, and save little.
 * Between a client and the node on its machine there is no link to spare, and packing would take a
 * tenth of the processor time of a small read. A fast local network, too, carries a head in less
 * time than packing takes; a queue on it lowers TCP's rate, and packing resumes.
 */
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "core/wire/message.h"
#include "io/tls/transport_private.h"

void packed_offer(struct conn *conn)
{
    SSL_set_alpn_protos(conn->ssl, (const unsigned char *)PACKED_OFFERS, sizeof PACKED_OFFERS - 1);
}

/* `protocol`: its length, its name. */
static bool is_selected(const struct conn *conn, const char *protocol)
{
    const unsigned char *name;
    unsigned len;
    SSL_get0_alpn_selected(conn->ssl, &name, &len);
    return len == (unsigned)protocol[0] && memcmp(name, protocol + 1, len) == 0;
}

static bool ends_share_address(int fd)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } own, other;
    socklen_t own_len = sizeof own, other_len = sizeof other;
    if (getsockname(fd, &own.any, &own_len) != 0 || getpeername(fd, &other.any, &other_len) != 0)
        return false;
    if (own.any.sa_family == AF_INET)
        return own.v4.sin_addr.s_addr == other.v4.sin_addr.s_addr;
    return own.any.sa_family == AF_INET6 &&
           IN6_ARE_ADDR_EQUAL(&own.v6.sin6_addr, &other.v6.sin6_addr);
}

static bool link_is_fast(const struct conn *conn)
{
    const struct tcp_state *tcp = &conn->bulk.tcp;
    return tcp->least_rtt_ms == 0 && tcp->bytes_per_s >= conn->transport->options.fast_bytes_per_s;
}

static bool is_worth_packing(const struct conn *conn)
{
    bool of_client = !conn->transport->net.self || conn->peer >= TRANSPORT_GUESTS;
    return conn->packed.agreed && !(of_client && conn->packed.same_machine) && !link_is_fast(conn);
}

void packed_agree(struct conn *conn)
{
    conn->packed.same_machine = ends_share_address(conn->fd);
    if (is_selected(conn, BULK_PROTOCOL))
        bulk_begin(conn);
    conn->packed.agreed = conn->in.packs = conn->bulk.agreed || is_selected(conn, PACKED_PROTOCOL);
}

/* Prefix and head, which lie in one piece; none: it is no such message. */
static struct bytes head_of(const struct env_iov *first)
{
    struct cursor c = cursor_over(first->data, first->len);
    get_bytes(&c, WIRE_PREFIX - 6);
    if (get_u16(&c) == MESSAGE_MULTICAST)
        return (struct bytes){0};
    uint32_t len = get_u32(&c);
    bool small = !c.bad && len <= PACK_MOST - WIRE_PREFIX && len <= cursor_left(&c);
    return (struct bytes){first->data, small ? WIRE_PREFIX + len : 0};
}

bool packed_put(struct conn *conn, bool bulk, const struct env_iov *pieces, int count, uint32_t len)
{
    uint8_t length[FRAMES_HEAD];
    struct bytes head = {0};
    struct outbox *out = bulk ? &conn->bulk.queue : &conn->plain;
    struct pack_last *last = bulk ? &conn->packed.bulk_sent : &conn->packed.sent;
    if (is_worth_packing(conn) && conn->state == CONN_OPEN && len < PACKED_LESS && count > 0)
        head = head_of(&pieces[0]);
    if (!head.len)
        return false;
    struct bytes packed = pack(&conn->transport->packing.pack, last, head);
    frames_put_head(length, (uint32_t)(len - head.len + packed.len) | FRAMES_PACKED);
    outbox_add(out, length, sizeof length);
    outbox_add(out, packed.data, packed.len);
    outbox_add(out, head.data + head.len, pieces[0].len - head.len);
    for (int i = 1; i < count; i++)
        outbox_add(out, pieces[i].data, pieces[i].len);
    return true;
}

bool packed_take(struct conn *conn, struct frame_origin origin, struct bytes *message)
{
    struct packed_work *work = &conn->transport->packing;
    struct bytes rest = *message, head;
    struct pack_last *last = origin.bulk ? &conn->packed.bulk_received : &conn->packed.received;
    if (!origin.packed)
        return true;
    if (unpack(&work->pack, last, &rest, &head) != OK || rest.len > PACKED_LESS)
        return false;
    memcpy(work->message, head.data, head.len);
    if (rest.len)
        memcpy(work->message + head.len, rest.data, rest.len);
    *message = (struct bytes){work->message, head.len + rest.len};
    return true;
}
