/* SPDX-License-Identifier: MIT
 *
 * ring.h: a cell as a member of a Chord ring of cells (core/ring/ring.h). The cell's leader runs
 * the member, and the other nodes forward requests to it. The registry has what outlives a leader:
 *
 *     ring/secret      32 bytes that all members share
 *     ring/record      the cell's newest signed record
 *     ring/contacts    the records of some other members (ring_members_put)
 *
 * Invariants
 *   RN1  The secret permits the ring's requests and nothing else. The clients' token, which is
 *        derived from it, permits only lookups. Nothing is decoded without one of them.
 *   RN2  A record is in the registry before another cell sees it. So numbers grow, whichever node
 *        leads and whatever its clock says.
 *   RN3  The loop never waits for another cell: each call has a thread.
 */
#ifndef PACTFS_NODE_CELL_RING_H
#define PACTFS_NODE_CELL_RING_H

#include "core/ring/record.h"
#include "node/cell/ask.h"

void cell_ring_begin(struct cell *cell);
void cell_ring_end(struct cell *cell);
/* Adds HOME/ring to an answer for a client that asks for it (node/discovery/ring_file.h). */
void cell_ring_offer(const struct ask *ask, json_t *answer);

/* publish.c. Differs for each member that this node runs; 0: it runs none that has joined. */
uint64_t cell_ring_member(const struct cell *cell);
/* With a member: the cell's own record / signs another, and stores it in the ring (false: not now).
 */
const struct ring_record *cell_ring_self(const struct cell *cell);
bool cell_ring_publish(struct cell *cell, const struct ring_location *location);

/* membership.c */
void request_ring_invite(struct ask *ask);
void request_ring_admit(struct ask *ask);
void request_ring_join(struct ask *ask);
void request_ring_leave(struct ask *ask);

/* serve.c */
void request_ring_call(struct ask *ask);
void request_ring_show(struct ask *ask);

#endif
