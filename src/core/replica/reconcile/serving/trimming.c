/* SPDX-License-Identifier: MIT
 *
 * trimming.c: whoever leads lets traces go that no machine needs any more, one step with each tick:
 * replica/trim.h.
 */
#include "core/replica/clients/private.h"

void trimming_tick(struct clients *c)
{
    if (!c->contract.apart || !serves(c) || !has_least(c) || c->group->yields ||
        !store_has_room(c->store) || !c->group->ops->has_room(c->group))
        return;
    if (trim_step(&c->trim, c->replica, c->contract.away_ns))
        c->group->ops->recorded(c->group);
}
