/* SPDX-License-Identifier: MIT
 *
 * loop_net.h: the node's net, for code on a strand. At home its calls pass straight through.
 *
 * Invariants, while the strand is detached
 *   LN1  Messages leave in their order. A short one is copied and answered OK; if the node's net
 *        refuses it later, it is lost. For a long one the strand waits, which saves the copy.
 *   LN2  A flow is at most LOOP_NET_STALE_NS old. If data was waiting for the link then, it also
 *        counts every message that the strand has sent since.
 */
#ifndef PACTFS_NODE_CELL_LOOP_NET_H
#define PACTFS_NODE_CELL_LOOP_NET_H

#include "core/env/net.h"
#include "io/uv/strand.h"

#define LOOP_NET_STALE_NS UINT64_C(5000000)

struct loop_net {
    struct net net; /* first; it cannot listen */
    struct net *inner;
    struct strand *strand;
    struct known_flow *flows; /* that were asked for lately, in the order of peers */
    uint32_t count, room;
    bool mutes_clients; /* messages to them are dropped */
};

void loop_net_open(struct loop_net *net, struct strand *strand, struct net *inner);
void loop_net_close(struct loop_net *net);

#endif
