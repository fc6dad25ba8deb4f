/* SPDX-License-Identifier: MIT
 *
 * workstations.h: clients of the system "primary" that are bound to a user
 * (core/replica/clients/bound.h). Nodes bind their messages with the gate's own function.
 *
 * Options  bound     so many agents are bound to the owner of the workload's files; never the first
 *          rogue-ms   beside the workload, an administrator withdraws and restores a user's rights,
 *                    with such pauses. The user has an honest workstation and one that lies
 *          hold-ms   no request of that administrator takes longer; 0: no bound
 *
 * Promises `secrecy`    no message to a workstation has data that its user may not read then
 *          `integrity`  nothing changes that its user may not change then; what the rogue creates
 *                       has the user as its owner, a plausible time, and a new number of its loan
 *          `withdrawal` the honest one opens no file after the right to it was withdrawn
 *          `hold`       see hold-ms
 */
#ifndef PACTFS_SIM_WORKSTATIONS_WORKSTATIONS_H
#define PACTFS_SIM_WORKSTATIONS_WORKSTATIONS_H

#include "core/client/session/remote.h"

#define WORKSTATION_USER 1000u

struct cluster;
struct scenario;
struct workstations;

/* NULL, or a sentence: why the scenario cannot have them. */
const char *workstations_refuse(const struct scenario *scenario);
bool workstation_is(const struct cluster *cluster, uint32_t number);
/* What a mount turns off when it is bound: node/client/connection.c. */
void workstation_limit(struct remote_options *options);
/* As the gate of a node does. False: the message is refused. */
bool workstations_admit(const struct cluster *cluster, uint32_t from, struct message *message);

/* NULL: the scenario has no rogue; the other calls accept that. */
struct workstations *workstations_new(struct cluster *cluster);
const char *workstations_unrest(const struct workstations *all);
void workstations_stop(struct workstations *all);
void workstations_free(struct workstations *all); /* after the agents */

#endif
