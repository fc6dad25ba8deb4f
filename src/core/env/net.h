/* SPDX-License-Identifier: MIT
 *
 * net.h: the seam to other nodes: messages. The simulator implements it (src/sim/network.h).
 *
 * A node has a number in its cell; messages go from number to number. The network promises little,
 * so that a protocol that is right here is right over any transport.
 *
 * Law
 *   N1  What arrives was sent, unaltered. It may arrive never, once, or several times; in any
 *       order; long after it was sent, also when sender or receiver has been started anew since.
 *   N2  `deliver` runs on the loop, never from inside a call of the seam.
 *   N3  The message's bytes are the receiver's to read during `deliver` only.
 */
#ifndef PACTFS_ENV_NET_H
#define PACTFS_ENV_NET_H

#include "core/env/env.h"

#define NET_MESSAGE_MAX (4u << 20) /* bytes of one message */

struct net;

/* The progress of data between this node and a peer, in bytes. Small messages that never had to
 * wait are not counted. `sent` and `arrived` do not go back, also when a connection is replaced.
 * All zero: not known, or not connected. See transfer.h. */
struct net_flow {
    uint64_t sent, arrived; /* accepted by `send`; of these, read by the peer's process or lost */
    uint64_t received;      /* from the peer, parts of messages included */
    uint64_t bytes_per_s;   /* towards the peer, roughly */
};

struct net_ops {
    /* Sends the pieces, one after another as one message (copied before it returns), to node `to`;
     * to oneself is allowed. OK says nothing about arrival. LIMIT: longer than NET_MESSAGE_MAX, or
     * too much is on its way to that node already; try again later. UNREACHABLE: there is no such
     * node. */
    enum err (*send)(struct net *net, uint32_t to, const struct env_iov *pieces, int count);
    /* What arrives goes to deliver(ctx, from, message) from now on; NULL: is dropped, as in the
     * beginning. */
    void (*listen)(struct net *net, void (*deliver)(void *ctx, uint32_t from, struct bytes message),
                   void *ctx);
    struct net_flow (*flow)(struct net *net, uint32_t peer); /* or NULL; of `self`: the sums */
    /* As `send`, but it may take a reference to `owner`, which has the last piece, instead of
     * copying that. It drops the reference on the process's main loop. Both may be NULL. */
    enum err (*send_shared)(struct net *net, uint32_t to, const struct env_iov *pieces, int count,
                            struct shared *owner);
};

struct net {
    const struct net_ops *ops;
    uint32_t self; /* this node's number */
};

static inline struct net_flow net_flow_of(struct net *net, uint32_t peer)
{
    return net->ops->flow && peer ? net->ops->flow(net, peer) : (struct net_flow){0};
}

static inline enum err net_send_shared(struct net *net, uint32_t to, const struct env_iov *pieces,
                                       int count, struct shared *owner)
{
    return net->ops->send_shared ? net->ops->send_shared(net, to, pieces, count, owner)
                                 : net->ops->send(net, to, pieces, count);
}

#endif
