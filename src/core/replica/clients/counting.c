/* SPDX-License-Identifier: MIT
 *
 * counting.c: whoever leads does what limits leave to be counted (replica/quota_work.h), one step
 * after another. What changes files does so as clients do: leases on them are asked back first.
 */
#include "core/replica/clients/private.h"
#include "core/replica/quota_work.h"

#define REST_NS UINT64_C(1000000) /* others go first */

static void step(struct clients *c);

static void fire(struct env_timer *timer)
{
    step(OWNER(timer, struct clients, counting.timer));
}

static void go_on(struct clients *c, uint64_t ns)
{
    c->counting.timer.fire = fire;
    c->env->ops->timer_start(c->env, &c->counting.timer, ns);
}

static void inherited(struct call *call)
{
    struct clients *c = call->clients;
    c->counting.busy_until = 0;
    if (call->request.err == OK)
        go_on(c, REST_NS);
}

static void step(struct clients *c)
{
    if (now_ns(c) < c->counting.busy_until || !serves(c) || !has_least(c) || c->group->yields ||
        !store_has_room(c->store) || !c->group->ops->has_room(c->group))
        return;
    switch (quota_work(c->replica)) {
    case QUOTA_REST:
    case QUOTA_LATER: /* with the next tick */
        return;
    case QUOTA_MORE:
        c->group->ops->recorded(c->group);
        go_on(c, REST_NS);
        return;
    case QUOTA_INHERITS:
        break;
    }
    struct call *call = call_own(c, inherited);
    call->request.op.code = FS_INHERIT;
    call->request.op.cred.checked = true;
    c->counting.busy_until = now_ns(c) + 4 * c->timing.failover; /* or it was dropped */
    call_execute(call);
}

void counting_tick(struct clients *c)
{
    step(c);
}

void counting_end(struct clients *c)
{
    c->env->ops->timer_stop(c->env, &c->counting.timer);
    c->counting.busy_until = 0;
}
