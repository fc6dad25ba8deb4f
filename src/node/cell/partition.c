/* SPDX-License-Identifier: MIT
 *
 * partition.c: see partition.h.
 */
#include "node/cell/partition.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/tls/transport.h"

#define HELD_MAX (64u << 20) /* bytes */

struct partition_held {
    STAILQ_ENTRY(partition_held) link;
    uint64_t due_ns;
    uint32_t to;
    size_t len;
    uint8_t data[];
};

/* Is that what the bad cable leads to? */
static bool is_behind(const struct partition *partition, uint32_t peer)
{
    return !partition->nodes_only || (peer <= RECORD_NODE_LAST && peer != partition->net.self);
}

/* Is it a mount on a machine to which no cable leads? */
static bool is_elsewhere(const struct partition *partition, uint32_t peer)
{
    const struct identity *who = partition->without_count && peer > RECORD_NODE_LAST
                                     ? transport_who(partition->transport, peer)
                                     : NULL;
    for (uint32_t i = 0; who && i < partition->without_count; i++)
        if (strcmp(who->name, partition->without[i]) == 0)
            return true;
    return false;
}

static void drop_first(struct partition *partition)
{
    struct partition_held *held = STAILQ_FIRST(&partition->held);
    STAILQ_REMOVE_HEAD(&partition->held, link);
    partition->held_bytes -= held->len;
    free(held);
}

static void send_due(struct env_timer *timer)
{
    struct partition *partition = OWNER(timer, struct partition, timer);
    struct partition_held *held;
    uint64_t now = partition->env->ops->mono_ns(partition->env);
    while ((held = STAILQ_FIRST(&partition->held)) && held->due_ns <= now) {
        const struct env_iov piece = {held->data, held->len};
        if (!partition->mute || !is_behind(partition, held->to))
            partition->inner->ops->send(partition->inner, held->to, &piece, 1);
        drop_first(partition);
    }
    if (held)
        partition->env->ops->timer_start(partition->env, timer, held->due_ns - now);
}

/* Behind what is held already, also when that was later. */
static enum err hold(struct partition *partition, uint32_t to, const struct env_iov *pieces,
                     int count)
{
    size_t len = 0;
    for (int i = 0; i < count; i++)
        len += pieces[i].len;
    if (len > NET_MESSAGE_MAX || partition->held_bytes + len > HELD_MAX)
        return ERR_LIMIT;
    struct partition_held *held = allocated(malloc(sizeof *held + len));
    *held = (struct partition_held){.to = to};
    for (int i = 0; i < count; i++) {
        memcpy(held->data + held->len, pieces[i].data, pieces[i].len);
        held->len += pieces[i].len;
    }
    held->due_ns = partition->env->ops->mono_ns(partition->env) + partition->late_ns;
    if (STAILQ_EMPTY(&partition->held))
        partition->env->ops->timer_start(partition->env, &partition->timer, partition->late_ns);
    STAILQ_INSERT_TAIL(&partition->held, held, link);
    partition->held_bytes += len;
    return OK;
}

static enum err send_shared(struct net *net, uint32_t to, const struct env_iov *pieces, int count,
                            struct shared *owner)
{
    struct partition *partition = (struct partition *)net;
    if ((partition->mute && is_behind(partition, to)) || is_elsewhere(partition, to)) {
        partition->dropped++;
        return OK; /* as on a wire that was cut: nobody says so */
    }
    if (to != partition->net.self && (partition->late_ns || !STAILQ_EMPTY(&partition->held)))
        return hold(partition, to, pieces, count);
    return net_send_shared(partition->inner, to, pieces, count, owner);
}

static enum err partition_send(struct net *net, uint32_t to, const struct env_iov *pieces,
                               int count)
{
    return send_shared(net, to, pieces, count, NULL);
}

static void arrived(void *ctx, uint32_t from, struct bytes message)
{
    struct partition *partition = ctx;
    if ((partition->deaf && is_behind(partition, from)) || is_elsewhere(partition, from) ||
        !partition->deliver)
        partition->dropped++;
    else
        partition->deliver(partition->ctx, from, message);
}

static void partition_listen(struct net *net,
                             void (*deliver)(void *ctx, uint32_t from, struct bytes message),
                             void *ctx)
{
    struct partition *partition = (struct partition *)net;
    partition->deliver = deliver;
    partition->ctx = ctx;
}

/* Data that is dropped here is no progress. */
static struct net_flow partition_flow(struct net *net, uint32_t peer)
{
    struct partition *partition = (struct partition *)net;
    bool cut = ((partition->deaf || partition->mute) && is_behind(partition, peer)) ||
               is_elsewhere(partition, peer);
    return cut ? (struct net_flow){0} : net_flow_of(partition->inner, peer);
}

static const struct net_ops partition_ops = {.send = partition_send,
                                             .listen = partition_listen,
                                             .flow = partition_flow,
                                             .send_shared = send_shared};

void partition_open(struct partition *partition, struct transport *transport, struct env *env)
{
    struct net *inner = transport_net(transport);
    *partition = (struct partition){.net = {.ops = &partition_ops, .self = inner->self},
                                    .inner = inner,
                                    .transport = transport,
                                    .env = env,
                                    .timer = {.fire = send_due}};
    STAILQ_INIT(&partition->held);
    inner->ops->listen(inner, arrived, partition);
}

void partition_close(struct partition *partition)
{
    if (!partition->env)
        return; /* it was never opened */
    partition->late_ns = 0;
    partition->env->ops->timer_stop(partition->env, &partition->timer);
    while (!STAILQ_EMPTY(&partition->held))
        drop_first(partition);
}
