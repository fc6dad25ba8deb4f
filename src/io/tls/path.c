/* SPDX-License-Identifier: MIT
 *
 * path.c: adapts connections to paths that are slow, or that drop large packets without telling.
 *
 * Invariants
 *   PA1  Attempts that time out get 1, 2, 4 and 8 times CONNECT_MS in turn. So a slow path is
 *        reached, and a node that comes back on a fast one is still found soon.
 *   PA2  A connection's timeouts grow by ROUND_TRIPS of its measured round-trip times.
 *   PA3  An MTU black hole passes TCP's handshake, and then loses the same packets for ever. So
 *        after two connections in a row have ended with losses, the next ones use smaller segments,
 *        in both directions. After a connection that has lasted, or one that was refused, the
 *        full size is tried again.
 */
#include <netinet/tcp.h>

#include "io/tls/tcp_state.h"
#include "io/tls/transport_private.h"

#define CONNECT_STEPS 4U
#define ROUND_TRIPS   4U
#define RTT_MOST_MS   10000U /* a peer can feign a longer one */
#define LASTING_MS    60000U
#define SEGMENT_LEAST 536 /* bytes; RFC 9293 */

static void set_tcp(int fd, int name, uint32_t value)
{
    (void)setsockopt(fd, IPPROTO_TCP, name, &value, sizeof value);
}

void socket_narrow(int fd)
{
    set_tcp(fd, TCP_MAXSEG, SEGMENT_NARROW);
}

uint32_t path_prepare(const struct transport *t, const struct node_place *node, int fd)
{
    const uint32_t connect_ms = CONNECT_MS << node->timeouts % CONNECT_STEPS; /* PA1 */
    if (!t->options.no_delay_probe) /* it covers the SYN too */
        set_tcp(fd, TCP_USER_TIMEOUT, connect_ms + ALIVE_MS);
    if (node->lossy_ends >= 2) /* PA3 */
        set_tcp(fd, TCP_MAXSEG, node->lossy_ends >= 4 ? SEGMENT_LEAST : SEGMENT_NARROW);
    return connect_ms;
}

/* PA2 */
void path_measure(struct conn *conn)
{
    const uint32_t rtt_ms = tcp_state_of(conn->fd).rtt_ms;
    const uint32_t slack_ms = ROUND_TRIPS * (rtt_ms < RTT_MOST_MS ? rtt_ms : RTT_MOST_MS);
    if (conn->state == CONN_OPEN && slack_ms / 1000 == conn->slack_ms / 1000)
        return;
    conn->slack_ms = slack_ms;
    if (!conn->transport->options.no_delay_probe)
        set_tcp(conn->fd, TCP_USER_TIMEOUT, ALIVE_MS + slack_ms);
    if (conn->of_client)
        path_probe_rarely(conn);
}

/* Linux gives up when the second probe is due, and the first has no answer. */
void path_probe_rarely(struct conn *conn)
{
    conn->of_client = true;
    set_tcp(conn->fd, TCP_KEEPIDLE, CLIENT_IDLE_S);
    set_tcp(conn->fd, TCP_KEEPINTVL, CLIENT_PROBE_S + conn->slack_ms / 1000);
}

/* PA3 */
void path_note_end(const struct conn *conn, struct node_place *node)
{
    if (conn->state != CONN_HANDSHAKE && conn->state != CONN_OPEN)
        return;
    const struct tcp_state tcp = tcp_state_of(conn->fd);
    const bool lasted =
        conn->state == CONN_OPEN && transport_now(conn->transport) - conn->opened_ms > LASTING_MS;
    /* What this machine's own interface drops stays unsent, although the peer has room for it. */
    const bool lossy = tcp.retransmitted || tcp.out_of_order || (tcp.unsent && tcp.peer_window);
    node->lossy_ends = !lossy ? 0 : lasted ? 1 : node->lossy_ends + 1;
}
