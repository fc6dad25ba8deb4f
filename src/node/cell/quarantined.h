/* SPDX-License-Identifier: MIT
 *
 * quarantined.h: a running node ages its quarantine (node/quarantine.h), and reports it.
 */
#ifndef PACTFS_NODE_CELL_QUARANTINED_H
#define PACTFS_NODE_CELL_QUARANTINED_H

#include <jansson.h>

struct cell;

void quarantined_begin(struct cell *cell);
void quarantined_tick(struct cell *cell); /* once a second */

/* {entries, bytes, elsewhere: [the names of other nodes that have entries], held: [the oldest of
 * its held entries]}; the caller's. */
json_t *quarantined_report(const struct cell *cell);

#endif
