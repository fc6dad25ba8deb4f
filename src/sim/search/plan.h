/* SPDX-License-Identifier: MIT
 *
 * plan.h: draws the settings and the strikes of a run of the search.
 */
#ifndef PACTFS_SIM_SEARCH_PLAN_H
#define PACTFS_SIM_SEARCH_PLAN_H

#include "sim/run/run.h"

/* Makes a run of a subject. */
void plan_fresh(struct scenario *scenario, struct chance *chance);
/* Is the run still short at that point? */
bool plan_may_continue(const struct reached *reached);
/* Keeps a run up to that point (SK2), and draws another rest. `struck_ns` is of its coverage. */
void plan_continue(struct scenario *scenario, const struct reached *reached,
                   const uint64_t struck_ns[STRIKES_MAX], struct chance *chance);

#endif
