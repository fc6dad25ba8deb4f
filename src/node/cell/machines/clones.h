/* SPDX-License-Identifier: MIT
 *
 * clones.h: two processes that run as the same node, because a machine or a home was copied.
 *
 * Invariants
 *   CL1  Only proof that both run at once makes a clone. A moved or restored home is none.
 *   CL2  Before a node opens a port, a replica or its etcd member, it asks the cell whether it is
 *        running already, and refuses to start if so. Silence lets it start.
 *   CL3  A node that finds a clone by its answers (core/cell/registration.h) tells it to stop.
 *   CL4  A clone stays refused, by the file HOME/clone, until a person starts it. Otherwise its
 *        service manager would let it take over at the original's next restart.
 *   CL5  The home's incarnation (core/cell/incarnation.h) tells of a clone that has stopped, and of
 *        a restore. Nodes compare incarnations directly, too: the registry may have gone back.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_CLONES_H
#define PACTFS_NODE_CELL_MACHINES_CLONES_H

#include "core/cell/incarnation.h"
#include "core/cell/registration.h"
#include "core/cell/report/node.h"
#include "node/cell_file.h"

#define CLONE_FILE "clone"

struct ask;
struct cell;

/* CL2 and CL4, for a home whose node does not run. Blocks for a few seconds at most. OK, or EXIST
 * with a sentence. */
enum err clone_check(const char *home, const struct cell_file *file, struct store_error *error);
/* CL4: the next clone_check asks the cell again. */
void clone_forget(const char *home);

struct clones *clones_new(struct cell *cell);
void clones_leave(struct cell *cell);
/* CL5 */
struct incarnation *clones_incarnation(const struct cell *cell);
/* The last incarnation of a node that this one has seen in the registry. */
struct incarnation_id clones_registered(struct cell *cell, uint32_t node);
/* Adds to the answer to a hello of `node` / reads that of `node`, to which the hello was sent when
 * it had the incarnation `registered`. */
void clones_answer(struct cell *cell, uint32_t node, json_t *answer);
void clones_compare(struct cell *cell, uint32_t node, struct incarnation_id registered,
                    const json_t *answer);
/* This process, for node_process_read. */
json_t *clones_self(const struct cell *cell);
bool node_process_read(const json_t *json, struct node_process *out);
/* CL3: `process` has answered a question that was sent after all earlier answers had arrived.
 * True: it is a clone. */
bool clones_observe(struct cell *cell, uint32_t node, struct sightings *sightings,
                    const struct node_process *process);
/* Adds the clones that were refused in the last hour. */
void clones_report(struct cell *cell, struct arena *arena, struct status_report *status);

void request_node_starts(struct ask *ask);
void request_clone_found(struct ask *ask);

#endif
