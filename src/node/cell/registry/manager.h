/* SPDX-License-Identifier: MIT
 *
 * manager.h: the node's way to the registry, and its growth with the cell: embedded in the first
 * node, in an etcd of one member when a second node joins, of three when there are three; or an
 * etcd that somebody else looks after.
 *
 * Law
 *   K1  The registry is handed to a second node only when it is one that both can reach.
 *   K2  The members of etcd change only as core/cell/members.h decides.
 *   K3  The node starts, and serves the volumes whose views stand, also when no registry is in
 *       reach.
 *   K4  The nodes clear the space alarm of their own etcd, and never that of an external one.
 *   K5  Volumes leave part of the home's disk free, because the registry must be able to restart
 *       before anybody can free their space.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_MANAGER_H
#define PACTFS_NODE_CELL_REGISTRY_MANAGER_H

#include "core/cell/report/node.h"
#include "node/cell/cell_private.h"

/* Opens what cell.json says; sets cell->registry. Blocking, before the loop runs. */
enum err registry_open(struct cell *cell, struct store_error *error);
/* Once a second, or so. */
void registry_tick(struct cell *cell);
/* done(ctx) once, when all is closed and the children have ended. Watches have ended before. */
void registry_close(struct cell *cell, void (*done)(void *ctx), void *ctx);

/* Makes sure that other nodes can use the registry. done(ctx, err) once: OK, or an error with a
 * sentence in error->text. */
void registry_share(struct cell *cell,
                    void (*done)(void *ctx, enum err err, const struct store_error *error),
                    void *ctx);
/* Takes the member of a node that leaves out of etcd; one at a time. done(ctx, err, absent) once,
 * with the errors of departure_refused (core/cell/departure.h). */
void registry_expel(struct cell *cell, uint32_t node,
                    void (*done)(void *ctx, enum err err, uint32_t absent), void *ctx);

/* Adds this node's report (core/cell/acceptance.h) to the answer to a hello / acts on a peer's. */
void registry_answer_hello(struct cell *cell, json_t *answer);
void registry_hear_hello(struct cell *cell, uint32_t node, const json_t *answer);
struct hello_link;
bool registry_hello_is_due(const struct cell *cell, uint32_t node, const struct hello_link *link);
/* No node that joins gets a smaller number, whatever the registry says. */
uint32_t registry_least_node(const struct cell *cell);
/* Adds to the node's status its copy, why it refuses the registry, and what it has written back. */
void registry_report_history(const struct cell *cell, struct arena *arena,
                             struct status_report *status);
/* How long the requests to the registry took (io/registry/switch.h). */
const struct registry_switch_status *registry_timings(const struct cell *cell);

/* A client of the etcd that a home's cell.json names; blocks for no answer. */
enum err registry_client_open(uv_loop_t *loop, const char *home, const struct cell_file *file,
                              struct registry **out, struct store_error *error);

/* Why the registry is refused, or the last try failed; or "". Decisions use this first doubt. */
const char *registry_trouble(const struct cell *cell);
/* Other nodes have a newer registry than the one that this node has used. */
bool registry_is_displaced(const struct cell *cell);
/* The same for reports: "" while only one member has failed, and the next is being tried. */
const char *registry_outage(const struct cell *cell);
/* The version of the nodes' own etcd cluster, as in core/cell/members.h; 0: none, or not known. */
uint32_t registry_cluster_version(const struct cell *cell);
/* Adds why running nodes have no member that works. */
void registry_report_faults(const struct cell *cell, struct arena *arena,
                            struct registry_report *report);
/* This node has found etcd's space alarm, and not cleared it yet. */
bool registry_space_alarm(const struct cell *cell);

#endif
