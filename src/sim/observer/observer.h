/* SPDX-License-Identifier: MIT
 *
 * observer.h: sees all replicas, clients and the registry of a volume with a primary, after every
 * event. It checks the invariants of invariants.c, so that a run fails where its state goes wrong,
 * whether or not a client notices. It also reports protocol events for strikes, and coverage.
 *
 * It changes nothing and draws no random numbers. Every function accepts NULL for no observer.
 */
#ifndef PACTFS_SIM_OBSERVER_OBSERVER_H
#define PACTFS_SIM_OBSERVER_OBSERVER_H

#include "sim/scenario/scenario.h"

struct cluster;
struct cluster_agent;
struct message;
struct observer;

/* Is there a primary to observe? */
bool observer_fits(const struct scenario *scenario);
/* For a cluster at rest. NULL if the scenario has neither strikes nor the check `invariants`. */
struct observer *observer_new(struct cluster *cluster);
void observer_free(struct observer *observer);

void observer_stepped(struct observer *observer);
/* As system_ops.victims. */
uint64_t observer_victims(const struct observer *observer, enum victim victim);

/* Nodes have their numbers in the network. Before a message or a broken connection reaches one: */
void observer_node_hears(struct observer *observer, uint32_t node, uint32_t from,
                         const struct message *message);
void observer_node_loses(struct observer *observer, uint32_t node);
/* After a message has reached a client. */
void observer_client_heard(struct observer *observer, const struct cluster_agent *agent,
                           uint32_t from, const struct message *message);
void observer_client_read(struct observer *observer, const struct cluster_agent *agent);

/* An accident has replaced the node's disk or process. It may lack acknowledged records until it
 * has caught up. */
void observer_excuse(struct observer *observer, uint32_t node);
/* The same when a clone starts in the place of the node's paused process, and when it ends. */
void observer_clone_starts(struct observer *observer, uint32_t node);
void observer_clone_ends(struct observer *observer, uint32_t node);
/* The same for a disk. Views that are proposed already could not take that into account. */
void observer_disk_replaced(struct observer *observer, uint32_t node);
/* The registry has gone back in time, so its view may name any replica. */
void observer_excuse_registry(struct observer *observer);

#endif
