/* SPDX-License-Identifier: MIT
 *
 * transfer.h: follows a message through a slow link, so that a timeout can count from the last
 * progress instead of from the sending.
 *
 * Invariants
 *   X1  Progress is finite: a transfer advances only while bytes that were queued up to its message
 *       arrive, and while TRANSFER_AHEAD bytes come back. A lost message still times out.
 *   X2  A peer that is dead, stopped or partitioned makes no progress. Nor does any transfer on a
 *       network that reports no flow. Timeouts are then as long as they would be without this.
 */
#ifndef PACTFS_ENV_TRANSFER_H
#define PACTFS_ENV_TRANSFER_H

#include "core/env/net.h"

#define TRANSFER_AHEAD (16u << 20) /* bytes that an answer may queue behind */

/* All zero: there is none. */
struct transfer {
    uint32_t peer;
    uint64_t end, arrived;   /* of net_flow: where the message ends; as last seen */
    uint64_t from, received; /* net_flow.received at the beginning; as last seen */
};

/* Follows the message that was last sent to `peer`. */
static inline struct transfer transfer_begin(struct net *net, uint32_t peer)
{
    struct net_flow flow = net_flow_of(net, peer);
    return (struct transfer){peer, flow.sent, flow.arrived, flow.received, flow.received};
}

/* The message is queued or in transit, on a connection that still stands. */
static inline bool transfer_pending(const struct transfer *transfer, struct net *net)
{
    struct net_flow flow = net_flow_of(net, transfer->peer);
    return flow.arrived < transfer->end && transfer->end <= flow.sent;
}

/* Since the last call, the message has come closer to the peer, or has arrived. */
static inline bool transfer_advanced(struct transfer *transfer, struct net *net)
{
    if (transfer->arrived >= transfer->end)
        return false;
    uint64_t arrived = net_flow_of(net, transfer->peer).arrived;
    if (arrived <= transfer->arrived)
        return false;
    transfer->arrived = arrived;
    return true;
}

/* Since the last call, data has come from the peer that is the answer, or is ahead of it. */
static inline bool transfer_answering(struct transfer *transfer, struct net *net)
{
    uint64_t received = net_flow_of(net, transfer->peer).received;
    bool more = received > transfer->received && received - transfer->from <= TRANSFER_AHEAD;
    transfer->received = received;
    return more;
}

/* Either of the two. */
static inline bool transfer_progressed(struct transfer *transfer, struct net *net)
{
    bool advanced = transfer_advanced(transfer, net);
    return transfer_answering(transfer, net) || advanced;
}

#endif
