/* SPDX-License-Identifier: MIT
 *
 * cluster_kernel.h: what the kernels of the agents' machines keep, and answer by themselves.
 */
#ifndef PACTFS_SIM_CLUSTER_KERNEL_H
#define PACTFS_SIM_CLUSTER_KERNEL_H

#include "sim/cluster/cluster.h"

/* The kernels let go of everything. */
void cluster_let_go(struct cluster *cluster);
void kernel_named(struct deed *deed, uint64_t ino);
uint32_t kernel_holds(void *ctx, uint64_t *inos, uint32_t count);
void kernel_recalled(void *ctx, uint64_t token);
/* Before it asks the agent: true when it knows the answer. / When the agent has answered. */
bool kernel_answers(struct cluster_agent *agent, struct request *request);
void kernel_answered(struct cluster_agent *agent, const struct request *request);

#endif
