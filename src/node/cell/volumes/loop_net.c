/* SPDX-License-Identifier: MIT
 *
 * loop_net.c: see loop_net.h.
 *
 * A primary asks for the flow after each record, and for each session at each tick. A call to the
 * main loop for each would cost more than the work, so one call reads the flows of all peers.
 */
#include "node/cell/volumes/loop_net.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/registry/records.h"

#define COPY_MOST (32u << 10)
#define FORGET_NS UINT64_C(5000000000)

struct known_flow {
    uint32_t peer;
    bool outdated; /* LN2 */
    uint64_t read_ns, asked_ns;
    struct net_flow flow;
};

/* Where the peer is, or would be. */
static uint32_t place_of(const struct loop_net *net, uint32_t peer)
{
    uint32_t low = 0, high = net->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (net->flows[middle].peer < peer)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct known_flow *find(const struct loop_net *net, uint32_t peer)
{
    uint32_t at = place_of(net, peer);
    return at < net->count && net->flows[at].peer == peer ? &net->flows[at] : NULL;
}

/* --- on the main loop --- */

struct request {
    struct loop_net *net;
    uint32_t peer;
    const struct env_iov *pieces;
    int count;
    struct shared *owner;
    enum err err;
};

static void read_flow(const struct loop_net *net, struct known_flow *known, uint64_t now)
{
    known->flow = net_flow_of(net->inner, known->peer);
    known->read_ns = now;
    known->outdated = false;
}

static void read_one(void *ctx)
{
    const struct request *request = ctx;
    struct known_flow *known = find(request->net, request->peer);
    if (known)
        read_flow(request->net, known, uv_hrtime());
}

static void read_all(void *ctx)
{
    const struct request *request = ctx;
    struct loop_net *net = request->net;
    uint64_t now = uv_hrtime();
    uint32_t kept = 0;
    for (uint32_t i = 0; i < net->count; i++) {
        if (net->flows[i].peer != request->peer && now - net->flows[i].asked_ns > FORGET_NS)
            continue;
        net->flows[kept] = net->flows[i];
        read_flow(net, &net->flows[kept++], now);
    }
    net->count = kept;
}

static void send_waited(void *ctx)
{
    struct request *request = ctx;
    struct net *inner = request->net->inner;
    request->err =
        net_send_shared(inner, request->peer, request->pieces, request->count, request->owner);
    read_one(request);
}

struct outbound {
    struct loop_task task;
    struct net *inner;
    uint32_t to;
    size_t len;
    uint8_t bytes[];
};

static void send_posted(struct loop_task *task)
{
    struct outbound *out = OWNER(task, struct outbound, task);
    (void)out->inner->ops->send(out->inner, out->to, &(struct env_iov){out->bytes, out->len}, 1);
    free(out);
}

/* --- on the strand --- */

static void post(struct loop_net *net, const struct request *request, size_t len)
{
    struct outbound *out = allocated(malloc(sizeof *out + len));
    struct known_flow *known = find(net, request->peer);
    *out = (struct outbound){.task = {.run = send_posted, .bytes = sizeof *out + len},
                             .inner = net->inner,
                             .to = request->peer};
    for (int i = 0; i < request->count; out->len += request->pieces[i++].len)
        if (request->pieces[i].len)
            memcpy(out->bytes + out->len, request->pieces[i].data, request->pieces[i].len);
    INVARIANT(out->len == len);
    if (known && known->flow.arrived < known->flow.sent)
        known->outdated = true;
    strand_post_main(net->strand, &out->task);
}

static enum err send_shared(struct net *outer, uint32_t to, const struct env_iov *pieces, int count,
                            struct shared *owner)
{
    struct loop_net *net = (struct loop_net *)outer;
    struct request request = {
        .net = net, .peer = to, .pieces = pieces, .count = count, .owner = owner};
    size_t len = 0;
    if (net->mutes_clients && to > RECORD_NODE_LAST)
        return OK;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    if (strand_is_detached(net->strand) && len <= COPY_MOST)
        post(net, &request, len);
    else
        strand_call_main(net->strand, send_waited, &request);
    return request.err;
}

static enum err net_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    return send_shared(net, to, pieces, count, NULL);
}

static struct known_flow *add(struct loop_net *net, uint32_t peer)
{
    uint32_t at = place_of(net, peer);
    net->flows = grow(net->flows, net->count, &net->room, sizeof *net->flows);
    memmove(&net->flows[at + 1], &net->flows[at], (net->count++ - at) * sizeof *net->flows);
    net->flows[at] = (struct known_flow){.peer = peer, .outdated = true};
    return &net->flows[at];
}

static struct net_flow net_flow(struct net *outer, uint32_t peer)
{
    struct loop_net *net = (struct loop_net *)outer;
    if (!strand_is_detached(net->strand)) {
        net->count = 0; /* what it knows later must not be older than this */
        return net_flow_of(net->inner, peer);
    }
    struct known_flow *known = find(net, peer);
    known = known ? known : add(net, peer);
    known->asked_ns = uv_hrtime();
    if (!known->outdated && known->asked_ns - known->read_ns <= LOOP_NET_STALE_NS)
        return known->flow;
    strand_call_main(net->strand, known->outdated ? read_one : read_all,
                     &(struct request){.net = net, .peer = peer});
    known = find(net, peer);
    INVARIANT(known && !known->outdated);
    return known->flow;
}

static const struct net_ops ops = {.send = net_send, .flow = net_flow, .send_shared = send_shared};

void loop_net_open(struct loop_net *net, struct strand *strand, struct net *inner)
{
    *net = (struct loop_net){
        .net = {.ops = &ops, .self = inner->self}, .inner = inner, .strand = strand};
}

void loop_net_close(struct loop_net *net)
{
    free(net->flows);
}
