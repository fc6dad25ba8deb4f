/* SPDX-License-Identifier: MIT
 *
 * evidence.h: asks the replicas of volumes how they are, for core/cell/health.h.
 *
 * Evidence is a JSON object: by node number, and then by UUID, each node's report of a volume.
 * A combined report has `evidence` and `registry_quorum` (core/cell/report/volume.h).
 *
 * Invariants
 *   EV1  Evidence is collected for one request and never kept, so it is always fresh.
 *   EV2  A round asks each node once, however many volumes it has, with a request of release 0.1.
 *   EV3  A node that is believed to take part gets the whole timeout, so that load does not look
 *        like a failure. Others delay the answer only a little.
 *   EV4  The state of a standby or a move comes from a node that hears the other cell, so it is the
 *        same whichever node is asked.
 */
#ifndef PACTFS_NODE_CELL_HEALTH_EVIDENCE_H
#define PACTFS_NODE_CELL_HEALTH_EVIDENCE_H

#include "node/cell/ask.h"
#include "node/cell/cell_private.h"

#define EVIDENCE_MS 3000u /* the timeout for commands */

/* `reports` is valid during the call: a combined report by UUID, unless the volume has gone. */
typedef void evidence_done(struct ask *ask, json_t *answer, const json_t *reports);

/* Collects the evidence for answer["volumes"], whose rows have a "uuid". Then, maybe at once, hands
 * `answer` to `done`, which finishes the request. A node that stops drops the request instead. */
void evidence_collect(struct ask *ask, json_t *answer, uint32_t timeout_ms, evidence_done *done);

/* For callers that ask the nodes themselves: the request, and taking in a node's answer. */
json_t *evidence_request(void);
void evidence_add(json_t *evidence, uint32_t node, json_t *answer);
/* The combined report, the caller's: that of the best informed replica, with "evidence". */
json_t *evidence_report(struct cell *cell, const struct cell_volume *volume,
                        const json_t *evidence);

/* Removes from a report whatever a combined report would not use. */
void evidence_abridge(json_t *report);

#endif
