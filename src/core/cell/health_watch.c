/* SPDX-License-Identifier: MIT
 *
 * health_watch.c: see health_watch.h.
 */
#include "core/cell/health_watch.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/contract/traits.h"

#define MS       UINT64_C(1000000)
#define STALL_NS (200 * MS) /* a sync that takes so long */

void condition_note(struct condition *condition, bool holds, uint64_t now_ns)
{
    if (holds && !condition->holds)
        condition->since_ns = now_ns;
    condition->holds = holds;
}

bool condition_lasts(const struct condition *condition, uint64_t now_ns)
{
    INVARIANT(now_ns >= condition->since_ns);
    return condition->holds && now_ns - condition->since_ns >= CONDITION_LASTS_NS; /* HW1 */
}

void replica_watch_note(struct replica_watch *watch, uint64_t now_ns, struct stamp committed,
                        const struct histogram *syncs)
{
    struct watch_sample sample = {.at_ns = now_ns, .committed = committed};
    INVARIANT(now_ns >= watch->samples[0].at_ns);
    for (uint32_t place = histogram_place(STALL_NS); place < HISTOGRAM_PLACES; place++) {
        sample.stalls += syncs->places[place];
        sample.stalled_ns += syncs->places[place] * histogram_from(place);
    }
    /* Totals that have shrunk are those of a store that was opened again since the last look. */
    if (sample.stalls < watch->samples[0].stalls ||
        sample.stalled_ns < watch->samples[0].stalled_ns)
        watch->count = 0;
    memmove(watch->samples + 1, watch->samples, (WATCH_SAMPLES - 1) * sizeof sample);
    watch->samples[0] = sample;
    watch->count += watch->count < WATCH_SAMPLES;
}

struct disk_stalls replica_watch_stalls(const struct replica_watch *watch)
{
    const struct watch_sample *new = watch->samples;
    const struct watch_sample *old = watch->count ? new + watch->count - 1 : new;
    INVARIANT(new->stalls >= old->stalls &&new->stalled_ns >= old->stalled_ns);
    return (struct disk_stalls){.known = true,
                                .count = new->stalls - old->stalls,
                                .ms = (new->stalled_ns - old->stalled_ns) / MS};
}

uint64_t replica_watch_lag_ms(const struct replica_watch *watch, uint64_t now_ns,
                              const struct contract *contract, const struct rm_peer *peer)
{
    INVARIANT(now_ns >= watch->samples[0].at_ns);
    if (!contract_traits(contract)->quorum || peer->witness) /* one message tells it all */
        return 0;
    for (uint32_t i = watch->count; i-- > 0;)
        if (stamp_compare(peer->durable, watch->samples[i].committed) < 0) /* HW2 */
            return (now_ns - watch->samples[i].at_ns) / MS;
    return 0;
}

enum standing replica_standing(const struct contract *contract, bool there,
                               const struct rm_peer *peer)
{
    /* In these schemes a replica that has been away is repaired inside the view. */
    bool stays = contract_is_lazy(contract) || contract_traits(contract)->quorum;
    if (peer && peer->joining && (!there || (stays && !peer->witness)))
        return STANDING_JOINING;
    return there ? STANDING_MEMBER : STANDING_AWAY;
}

enum statement replica_statement(struct self_report own)
{
    return own.read_only ? STATEMENT_READ_ONLY
           : own.failed  ? STATEMENT_FAILED
           : !own.open   ? STATEMENT_CLOSED
           : own.whole   ? STATEMENT_COMPLETE
                         : STATEMENT_INCOMPLETE;
}

bool leadership_outranks(struct leadership one, struct leadership other)
{
    INVARIANT((one.leads || !one.serves) && (other.leads || !other.serves));
    if (!one.leads || !other.leads)
        return one.leads;
    return one.serves != other.serves ? one.serves : one.view > other.view;
}
