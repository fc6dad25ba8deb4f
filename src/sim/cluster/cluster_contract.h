/* SPDX-License-Identifier: MIT
 *
 * cluster_contract.h: the contract of a simulated cluster.
 */
#ifndef PACTFS_SIM_CLUSTER_CONTRACT_H
#define PACTFS_SIM_CLUSTER_CONTRACT_H

#include "core/contract/contract.h"
#include "sim/scenario/scenario.h"

/* Of a volume on so many of the scenario's nodes: the scenario's own contract, or else the one that
 * its options describe. Options can describe more than the parser of contracts accepts, such as a
 * primary without a backup. */
struct contract cluster_contract(const struct scenario *scenario, uint32_t nodes);
/* Whether this is one of the options whose value is a word, and has a word that is known. */
bool cluster_word_known(const struct scenario *scenario, const char *key);

#endif
