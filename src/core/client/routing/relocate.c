/* SPDX-License-Identifier: MIT
 *
 * relocate.c: see relocate.h.
 */
#include "core/client/routing/relocate.h"

#include "core/base/assert.h"
#include "core/client/direct/direct.h"
#include "core/client/routing/locate.h"
#include "core/membership/away.h"

bool remote_is_away(const struct remote *remote)
{
    return view_is_away(&remote->route.view);
}

uint64_t remote_passed(const struct remote *remote)
{
    const struct view *view = &remote->route.view;
    return view_is_away(view) ? view->number - 1 : view->number;
}

/* Both cells may have a node with the primary's number. By way of the away view, the next view has
 * another primary in any case, so routes, leases and claims are renewed. */
void remote_relocate(struct remote *remote, struct net *net, uint64_t number, uint32_t near)
{
    const struct view away = view_away(number, remote->route.view.lapse);
    INVARIANT(number > remote_passed(remote)); /* MG5 */
    remote->net = remote->options.net = net;
    direct_relocate(remote);
    remote->options.near = near;
    remote->route.where_ns = 0;
    locate_learn(remote, &away);
    remote->route.heard_ns = remote_now(remote);
    remote_wake(remote, remote_now(remote));
}
