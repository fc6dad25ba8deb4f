/* SPDX-License-Identifier: MIT
 *
 * sessions.c: see sessions.h.
 */
#include "core/contract/sessions.h"

#include "core/contract/traits.h"

static struct timing from_failover(const struct contract *contract)
{
    if (!contract_traits(contract)->quorum || contract->server == SERVER_STATELESS)
        return contract_timing(contract);
    uint64_t own = contract->failover_ns, usual = contract_of(PRESET_STRONG).failover_ns;
    struct timing timing = timing_of(own > usual ? own : usual);
    timing.lease = timing_of(own).lease;
    timing.retry = timing_of(own).retry;
    return timing;
}

struct timing contract_session_timing(const struct contract *contract)
{
    struct timing timing = from_failover(contract);
    if (contract->lease_ns)
        timing.lease = contract->lease_ns;
    return timing;
}
