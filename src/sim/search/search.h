/* SPDX-License-Identifier: MIT
 *
 * search.h: chooses short runs that are dense with faults, and learns from their coverage.
 *
 * A run is a seed and a list of strikes (sim/scenario/strike.h). The search remembers, for each
 * abstract state, one run that has reached it, and when. Most new runs return to a rarely seen
 * state by repeating such a run up to that moment, and go on with other strikes. So a fault that
 * needs five rare steps costs about the sum of their odds, and not the product (Ecoffet et al.
 * 2021, "First return, then explore").
 *
 * A *subject* is a scenario whose lines of faults name the kinds that may strike. The search varies
 * its clients, shares, length and some options, and keeps its contract, workload and checks.
 *
 * Invariants
 *   SE1  The same seed, subjects and results, in the same order, give the same runs.
 *   SE2  A run needs nothing of the search to be repeated.
 *   SE3  Memory grows only with the number of abstract states.
 */
#ifndef PACTFS_SIM_SEARCH_SEARCH_H
#define PACTFS_SIM_SEARCH_SEARCH_H

#include "core/contract/contract.h"
#include "sim/run/run.h"

struct fault_search;

struct search_run {
    struct scenario scenario; /* has its subject's name */
    uint64_t seed;
};

/* The subjects for a contract, as scenarios_of_contract gives its scenarios. */
void search_subjects(const struct contract *contract,
                     void (*each)(void *ctx, const struct scenario *scenario, const char *about),
                     void *ctx);

struct fault_search *fault_search_new(uint64_t seed);
void fault_search_free(struct fault_search *search);
/* Copies a subject that run_refuses accepts. There must be one before the first run. */
void fault_search_add(struct fault_search *search, const struct scenario *subject);

void fault_search_next(struct fault_search *search, struct search_run *out);
/* Of a run that has kept its promises. */
void fault_search_learn(struct fault_search *search, const struct search_run *run,
                        const struct coverage *coverage);
uint32_t fault_search_states(const struct fault_search *search);

#endif
