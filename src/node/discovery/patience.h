/* SPDX-License-Identifier: MIT
 *
 * patience.h: how often this process asks everybody for a cell that nobody finds. It may be off, or
 * out of this machine's reach, for days.
 *
 * Law
 *   P1  PATIENCE_FEW searches may ask in all ways as soon as somebody wants them: a person may
 *       wait. After these there is one in PATIENCE_MS.
 *   P2  The searches between them try kept addresses alone; and nothing, once the cell has been
 *       away for PATIENCE_LONG_MS.
 *   P3  A node that is found ends all this. Another network allows a few searches more, though not
 *       each time: some machines' networks change all day.
 */
#ifndef PACTFS_NODE_WHERE_PATIENCE_H
#define PACTFS_NODE_WHERE_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

#define PATIENCE_FEW        5u
#define PATIENCE_MS         15000u
#define PATIENCE_NETWORK_MS 60000u /* between two networks that count */
#define PATIENCE_LONG_MS    300000u

enum patience { PATIENCE_ALL, PATIENCE_KEPT, PATIENCE_NONE };

/* What a search for this cell may do that begins now; `network` as of network_print. From any
 * thread. */
enum patience patience_begin(const uint8_t cell[16], uint64_t network, uint64_t now_ms);
/* A node of the cell was there. */
void patience_found(const uint8_t cell[16]);

#endif
