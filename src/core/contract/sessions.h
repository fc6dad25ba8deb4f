/* SPDX-License-Identifier: MIT
 *
 * sessions.h: the timeouts between a volume's clients and its primary.
 */
#ifndef PACTFS_CONTRACT_SESSIONS_H
#define PACTFS_CONTRACT_SESSIONS_H

#include "core/contract/contract.h"

/* As contract_timing, except for stateful replicas that vote. These suspect one another quickly,
 * because a wrong election costs little, whereas a client that is wrongly taken for dead loses its
 * locks and unsent changes. There only `lease` and `retry`, which bound the pause of a failover,
 * follow the contract's `failover`; the rest is at least that of preset strong. The key `lease`
 * replaces `lease`, which may then exceed `suspect`. */
struct timing contract_session_timing(const struct contract *contract);

#endif
