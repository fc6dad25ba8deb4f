/* SPDX-License-Identifier: MIT
 *
 * versions.c: see versions.h for the law.
 */
#include "core/wire/versions.h"

#include <string.h>

#include "core/registry/records.h"
#include "core/wire/message.h"

/* --- what was said --- */

/* Where the node is, or would be. */
static uint32_t place_of(const struct versions *versions, uint32_t node)
{
    uint32_t at = 0;
    while (at < versions->count && versions->nodes[at].number < node)
        at++;
    return at;
}

static struct versions_node *find(struct versions *versions, uint32_t node)
{
    uint32_t at = place_of(versions, node);
    bool there = at < versions->count && versions->nodes[at].number == node;
    return there ? &versions->nodes[at] : NULL;
}

void versions_recorded(struct versions *versions, uint32_t node, uint32_t version)
{
    struct versions_node *known = find(versions, node);
    if (node == versions->net.self)
        return;
    if (known) {
        known->last = known->now ? known->now : version;
        return;
    }
    if (versions->count == VERSIONS_NODES) {
        versions->overflow = true;
        return;
    }
    uint32_t at = place_of(versions, node);
    memmove(&versions->nodes[at + 1], &versions->nodes[at],
            (versions->count - at) * sizeof *versions->nodes);
    versions->nodes[at] = (struct versions_node){.number = node, .last = version};
    versions->count++;
}

void versions_left(struct versions *versions, uint32_t node)
{
    struct versions_node *known = find(versions, node);
    if (!known)
        return;
    versions->count--;
    size_t behind = versions->count - (size_t)(known - versions->nodes);
    memmove(known, known + 1, behind * sizeof *known);
}

void versions_lost(struct versions *versions, uint32_t node)
{
    struct versions_node *known = find(versions, node);
    if (known)
        known->now = 0;
}

uint32_t versions_of(const struct versions *versions, uint32_t node)
{
    uint32_t at = place_of(versions, node);
    if (at < versions->count && versions->nodes[at].number == node)
        return versions->nodes[at].last;
    return node == versions->net.self ? versions->own : 0;
}

uint32_t versions_common(const struct versions *versions)
{
    uint32_t least = versions->overflow ? WIRE_OLDEST : versions->own;
    for (uint32_t i = 0; i < versions->count; i++)
        if (versions->nodes[i].last < least)
            least = versions->nodes[i].last;
    return least > WIRE_OLDEST ? least : WIRE_OLDEST;
}

bool versions_may(const struct versions *versions, uint32_t node, uint32_t since)
{
    uint32_t at = place_of(versions, node);
    if (since <= WIRE_OLDEST)
        return true;
    return at < versions->count && versions->nodes[at].number == node &&
           versions->nodes[at].now >= since && versions_common(versions) >= since;
}

/* V4 */
static bool speaks(const struct versions *versions, uint32_t node, uint32_t since)
{
    uint32_t at = place_of(versions, node);
    if (at < versions->count && versions->nodes[at].number == node)
        return versions->nodes[at].last >= since;
    /* Who is no node has asked in such a kind before. */
    return node == versions->net.self || node > RECORD_NODE_LAST || versions->overflow;
}

static bool may_hear(const struct versions *versions, uint32_t node, uint32_t kind)
{
    enum wire_feature feature = message_kind_feature(kind);
    if (wire_scope(feature) == SCOPE_CELL)
        return versions_may(versions, node, wire_since(feature));
    return feature == WIRE_FEATURE_BASE || speaks(versions, node, wire_since(feature));
}

/* --- the net --- */

/* Version and kind, from the prefix (message.h). False: there is none. */
static bool read_prefix(const void *data, size_t len, uint32_t *version, uint32_t *kind)
{
    struct cursor c = cursor_over(data, len);
    get_u32(&c);
    *version = get_u16(&c);
    *kind = get_u16(&c);
    return !c.bad;
}

static enum err send_shared(struct net *net, uint32_t to, const struct env_iov *pieces, int count,
                            struct shared *owner)
{
    struct versions *versions = (struct versions *)net;
    uint32_t version, kind;
    if (count > 0 && read_prefix(pieces[0].data, pieces[0].len, &version, &kind) &&
        !may_hear(versions, to, kind))
        return ERR_NOTSUP;
    return net_send_shared(versions->inner, to, pieces, count, owner);
}

static enum err send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    return send_shared(net, to, pieces, count, NULL);
}

static void arrived(void *ctx, uint32_t from, struct bytes message)
{
    struct versions *versions = ctx;
    struct versions_node *known = find(versions, from);
    uint32_t version, kind;
    if (known && read_prefix(message.data, message.len, &version, &kind))
        known->last = known->now = version;
    if (versions->deliver)
        versions->deliver(versions->ctx, from, message);
}

static void listen(struct net *net, void (*deliver)(void *ctx, uint32_t from, struct bytes message),
                   void *ctx)
{
    struct versions *versions = (struct versions *)net;
    versions->deliver = deliver;
    versions->ctx = ctx;
}

static struct net_flow flow(struct net *net, uint32_t peer)
{
    return net_flow_of(((struct versions *)net)->inner, peer);
}

static const struct net_ops versions_ops = {
    .send = send, .listen = listen, .flow = flow, .send_shared = send_shared};

void versions_open(struct versions *versions, struct net *inner, uint32_t own)
{
    memset(versions, 0, sizeof *versions);
    versions->net = (struct net){.ops = &versions_ops, .self = inner->self};
    versions->inner = inner;
    versions->own = own;
    inner->ops->listen(inner, arrived, versions);
}
