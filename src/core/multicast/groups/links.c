/* SPDX-License-Identifier: MIT
 *
 * links.c: tells a slow member from a failed one, by the progress of the transport (PG7 of
 * groups.h).
 *
 * A member's heartbeats and acknowledgements queue behind the messages and the volumes' data on its
 * node's connections. While that data moves, cast.h extends its timeouts. Each packet also says
 * whether its sender has such a link, because a third member cannot see why the sender lags.
 */
#include "core/multicast/groups/private.h"

#define RECENT_NS (500 * GROUP_MS) /* outlasts a retransmission timeout of TCP */
#define SILENT_NS (300 * GROUP_MS) /* a heartbeat is overdue */

static struct net *net_of(const struct group_member *m)
{
    return m->groups->options.net;
}

/* NULL: it is no member of this one's view. */
static struct member_link *link_to(struct group_member *m, const struct cast_member *other)
{
    uint32_t i = group_position(&m->view, other);
    return i < m->view.count ? &m->links[i] : NULL;
}

static uint32_t node_at(const struct group_member *m, uint32_t position)
{
    INVARIANT(position < m->view.count);
    return group_address_node(m->view.members[position].node);
}

void links_begin(struct group_member *m)
{
    for (uint32_t i = 0; i < m->view.count; i++)
        m->links[i] = (struct member_link){.flow = net_flow_of(net_of(m), node_at(m, i)),
                                           .heard_ns = member_now(m)};
}

static void observe(struct group_member *m, uint32_t position, uint64_t now)
{
    struct member_link *link = &m->links[position];
    const struct net_flow flow = net_flow_of(net_of(m), node_at(m, position));
    bool receives = flow.received > link->flow.received;
    if (receives || flow.arrived > link->flow.arrived) {
        link->busy_until = m->busy_until = now + RECENT_NS;
        m->delayed_until = now + GROUP_SUSPECT_NS;
        cast_delayed(m->cast, now, &m->view.members[position]);
    }
    /* The last message is still on its way there, or its answer may be on the way back. */
    if (transfer_pending(&link->payload, net_of(m)) ||
        (receives && now - link->heard_ns > SILENT_NS))
        link->held_until = now + RECENT_NS;
    link->flow = flow;
}

void links_tick(struct group_member *m)
{
    for (uint32_t i = 0; m->cast && i < m->view.count; i++)
        if (node_at(m, i) != m->groups->options.node)
            observe(m, i, member_now(m));
}

void links_send(struct group_member *m, const struct cast_member *to,
                const struct cast_action *action)
{
    struct member_link *link = link_to(m, to);
    INVARIANT(action->kind == CAST_SEND);
    if (link && action->repeated && member_now(m) < link->held_until)
        return; /* it would take the link from its original; cast.h tries again */
    groups_send(m->groups, &(struct group_packet){.kind = PACKET_CAST,
                                                  .from = m->self,
                                                  .to = *to,
                                                  .safe = m->request.safe,
                                                  .busy = links_are_busy(m),
                                                  .bytes = action->bytes});
    if (link && action->payload)
        link->payload = transfer_begin(net_of(m), group_address_node(to->node));
}

void links_heard(struct group_member *m, const struct group_packet *packet)
{
    struct member_link *link = link_to(m, &packet->from);
    if (link)
        link->heard_ns = member_now(m);
    if (packet->busy)
        m->delayed_until = member_now(m) + GROUP_SUSPECT_NS;
    if (packet->busy && m->cast)
        cast_delayed(m->cast, member_now(m), &packet->from);
}

bool links_are_busy(const struct group_member *m)
{
    return member_now(m) < m->busy_until;
}

bool links_is_busy_with(struct group_member *m, const struct cast_member *other)
{
    const struct member_link *link = link_to(m, other);
    return link && member_now(m) < link->busy_until;
}

bool links_timed_out(const struct group_member *m, uint64_t progress_ns)
{
    uint64_t now = member_now(m);
    INVARIANT(progress_ns <= now);
    return now - progress_ns >
           (now < m->delayed_until ? CAST_DELAY_FACTOR * GROUP_SUSPECT_NS : GROUP_TIMEOUT_NS);
}
