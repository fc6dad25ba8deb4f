/* SPDX-License-Identifier: MIT
 *
 * contract.h: the contract of a scenario, and the scenarios of a contract.
 *
 * The key `contract` holds a preset, settings, or both: "mirror", "strong, share = session",
 * "replicas=5 least=3". Without a preset the settings change `strong`, as everywhere. The system's
 * options that describe a contract (`least`, `failover-ms`, `copies` and so on) are settings on top
 * of it. The default, "local", leaves the choice to the system and these options.
 */
#ifndef PACTFS_SIM_SCENARIO_CONTRACT_H
#define PACTFS_SIM_SCENARIO_CONTRACT_H

#include "core/contract/contract.h"
#include "sim/scenario/scenario.h"

/* --- scenario_contract.c --- */

/* Whether the key `contract` is other than the default. */
bool scenario_has_contract(const struct scenario *scenario);
/* Reads the key. A contract that does not say `replicas` has one on each of the scenario's nodes,
 * unless `nodes` is 1, the default. CONTRACT: *fault says why. */
enum err scenario_contract(const struct scenario *scenario, struct contract *out,
                           struct contract_fault *fault);
/* The same, of a scenario that run_refuses has accepted. */
struct contract scenario_legal_contract(const struct scenario *scenario);
/* How many volumes share the scenario's nodes. */
uint32_t scenario_volumes(const struct scenario *scenario);
/* The system that runs volumes with this contract: the scenario's own, if that does. Static. */
const char *scenario_system_for(const struct scenario *scenario, const struct contract *contract);
/* Gives the scenario this contract, a node for each replica and a system that can run it. Drops the
 * options that describe another contract. */
void scenario_take_contract(struct scenario *scenario, const struct contract *contract);

/* --- scenario_fit.c --- */

/* Scenarios that check what this contract promises, under the faults that it has to survive:
 * each(ctx, scenario, about) for every one. `about` is a static sentence. */
void scenarios_of_contract(const struct contract *contract,
                           void (*each)(void *ctx, const struct scenario *scenario,
                                        const char *about),
                           void *ctx);

#endif
