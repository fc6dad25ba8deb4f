/* SPDX-License-Identifier: MIT
 *
 * revoked.h: the serials of revoked certificates, in cell->machines.revoked.serials.
 *
 * Invariants
 *   RV1  The set only grows. It is the union of what this home, the registry and other nodes say,
 *        and it is loaded before the node accepts a connection.
 *   RV2  A revocation that the registry lacks, as after a rescue, is written back to it.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_REVOKED_H
#define PACTFS_NODE_CELL_MACHINES_REVOKED_H

#include <jansson.h>
#include <stdint.h>

#define REVOKED_KEYS  "revoked/"
#define REVOKED_VALUE "revoked"

struct cell;

void revoked_load(struct cell *cell);
/* Watches the registry. */
void revoked_begin(struct cell *cell);
/* Closes the certificate's connections, and saves the set soon. */
void revoked_add(struct cell *cell, uint64_t serial);
void revoked_tick(struct cell *cell);

/* Anti-entropy between nodes. Equal sets have equal digests. A list holds all serials, or a random
 * range of a very large set. */
json_int_t revoked_digest(const struct cell *cell);
json_t *revoked_list(const struct cell *cell);
void revoked_merge(struct cell *cell, const json_t *list);

#endif
