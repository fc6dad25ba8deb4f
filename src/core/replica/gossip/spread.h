/* SPDX-License-Identifier: MIT
 *
 * spread.h: how news spreads among replicas: `propagate` of the contract. In each round a replica
 * calls one other, by chance. News that all tell reaches n replicas in log2 n + ln n + O(1) rounds
 * (Pittel, "On spreading a rumor", 1987).
 *
 *   push-pull   both tell each other what is new
 *   push        who calls tells
 *   pull        who calls asks
 *   rumour(k)   who calls tells, and loses interest with a chance of 1 in k when that was known
 *               there; what rumours have missed is asked for now and then (Demers et al. 1987)
 */
#ifndef PACTFS_REPLICA_LAZY_SPREAD_H
#define PACTFS_REPLICA_LAZY_SPREAD_H

#include "core/contract/contract.h"

struct spread {
    enum contract_propagate how;
    uint32_t k; /* of rumours */
};

/* Does it tell those who have not asked? `interested`: it has heard something, and has not lost
 * interest in it since. */
bool spread_tells(const struct spread *s, bool interested);
/* Does it ask whom it calls in this round? */
bool spread_asks(const struct spread *s, uint64_t round);
/* Whom it called knew everything: does it lose interest? `chance`: 64 even bits. */
bool spread_tires(const struct spread *s, uint64_t chance);

#endif
