/* SPDX-License-Identifier: MIT
 *
 * flow.c: what production's transport does on a link of low bandwidth (io/tls/bulk.c), for links
 * that sim_net_bandwidth bounds: control messages overtake data, a large message is not queued
 * twice, and both ends see how far the data has come (net_flow).
 *
 * Invariants
 *   F1  `sent` and `arrived` never go back, and arrived <= sent.
 *   F2  Nothing arrives while the lane is cut or clogged, or its receiver is paused.
 */
#include <string.h>

#include "core/wire/message.h"
#include "sim/lane.h"

#define LARGE  16384u /* bytes: no control message has so many */
#define SECOND UINT64_C(1000000000)

uint64_t flow_bandwidth(const struct network *network, const struct lane *lane)
{
    if (lane->from == lane->to)
        return 0;
    return rate_lower(network->bandwidth[lane->from], network->bandwidth[lane->to]);
}

bool flow_is_control(const struct message_copy *message)
{
    struct arena arena;
    struct message decoded;
    if (message->len >= LARGE)
        return false;
    arena_init(&arena);
    enum err err = wire_decode((struct bytes){message->data, message->len}, &arena, &decoded);
    arena_free(&arena);
    return err == OK && message_kind_is_control(decoded.kind);
}

bool flow_is_queued(const struct sim *sim, const struct message_copy *message)
{
    for (size_t i = 0; i < sim->count && message->len >= LARGE; i++) {
        const struct event *event = sim->heap[i];
        const struct message_copy *other = event->kind == EVENT_MESSAGE ? event->message : NULL;
        if (other && other->lane == message->lane && other->len == message->len &&
            memcmp(other->data, message->data, message->len) == 0)
            return true;
    }
    return false;
}

void flow_count(const struct sim *sim, struct lane *lane, size_t len)
{
    if (len >= LARGE || lane->carried_at > sim->now)
        lane->flow_sent += len;
}

/* F1, F2 */
static uint64_t arrived(const struct sim *sim, struct lane *lane)
{
    const struct network *network = sim->network;
    const struct net_port *port = network->ports[lane->to];
    if (!port || port->node->paused || lane_cut(network, lane) || lane_clogged(network, lane))
        return lane->flow_arrived;
    uint64_t ns = lane->carried_at > sim->now ? lane->carried_at - sim->now : 0;
    uint64_t left = ns / 1000 * flow_bandwidth(network, lane) / (SECOND / 1000);
    if (left < lane->flow_sent - lane->flow_arrived)
        lane->flow_arrived = lane->flow_sent - left;
    return lane->flow_arrived;
}

struct net_flow flow_of(struct net *net, uint32_t peer)
{
    const struct sim *sim = OWNER(net, struct net_port, net)->node->sim;
    struct network *network = sim->network;
    if (!network->ever_bounded || peer >= SIM_NET_NODES || !network->ports[peer])
        return (struct net_flow){0};
    struct lane *out = lane_of(network, net->self, peer);
    return (struct net_flow){.sent = out->flow_sent,
                             .arrived = arrived(sim, out),
                             .received = arrived(sim, lane_of(network, peer, net->self)),
                             .bytes_per_s = flow_bandwidth(network, out)};
}
