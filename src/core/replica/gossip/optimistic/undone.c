/* SPDX-License-Identifier: MIT
 *
 * undone.c: how many transactions were undone, and are still on the list of what people should know
 * (reconcile/serving/told.c). The log says when there are more.
 */
#include "core/replica/gossip/optimistic/private.h"
#include "core/replica/reconcile/replay.h"
#include "core/replica/reconcile/trace.h"

static bool count(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct undone *found = ctx;
    struct trace trace;
    (void)key;
    if (trace_decode(version->value, &trace) == OK)
        found->count += trace.fate == APART_UNDONE || trace.fate == APART_SPARED;
    return found->count < UNDONE_MOST;
}

void undone_tick(struct orderer *o)
{
    const struct lazy *l = o->l;
    struct undone found = {.at = store_last_stamp(l->store), .known = true};
    struct object_key first = trace_key(0, TRACE_TOLD);
    found.next_ns = now_ns(l) + l->timing.failover / 2;
    if (now_ns(l) < o->undone.next_ns || !journal_is_settled(l->journal) ||
        (o->undone.known && stamp_equal(found.at, o->undone.at)))
        return;
    if (store_scan(l->store, first.kind, first.ino, first.sub, TRACE_TOLD | TRACE_HASH, STAMP_MAX,
                   count, &found) != OK)
        return; /* it is looked for again */
    if (o->undone.known && found.count > o->undone.count)
        tell(&l->group,
             "%u more %s not fit in with what others had done during a network partition, and %s "
             "undone; what they wrote is kept: pactfs conflict list VOLUME",
             found.count - o->undone.count,
             found.count - o->undone.count == 1 ? "transaction did" : "transactions did",
             found.count - o->undone.count == 1 ? "is" : "are");
    o->undone = found;
}

uint32_t orderer_undone(const struct orderer *o)
{
    return o ? o->undone.count : 0;
}
