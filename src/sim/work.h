/* SPDX-License-Identifier: MIT
 *
 * work.h: simulated code takes no time, so the simulator counts what an event costs a real loop.
 */
#ifndef PACTFS_SIM_WORK_H
#define PACTFS_SIM_WORK_H

#include <stdint.h>

struct sim;

/* The most index entries that one event has read since they are charged. Jobs run beside the loop,
 * and do not count. */
uint64_t sim_most_work(const struct sim *sim);
/* From now on each of them keeps its process busy for so long, and its clock shows that. So code
 * that yields after a time yields here too. */
void sim_charge_work(struct sim *sim, uint64_t ns);

#endif
