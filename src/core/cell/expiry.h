/* SPDX-License-Identifier: MIT
 *
 * expiry.h: when data in quarantine (node/quarantine.h) expires.
 *
 * Invariants
 *   EX1  A replica that may have the only copy of acknowledged changes is *held*. Its time does not
 *        run until an administrator acknowledges it.
 *   EX2  Nor does that of its volume's chunks and objects, on any node: it may refer to them.
 */
#ifndef PACTFS_CELL_EXPIRY_H
#define PACTFS_CELL_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

struct expiry {
    uint64_t left_s;
    bool held;
    bool has_chunks;  /* or objects */
    bool volume_held; /* some node holds a replica of its volume, or may */
};

/* The seconds that are left after the node has run for another `ran_s`; 0: it has expired. */
static inline uint64_t expiry_after(struct expiry entry, uint64_t ran_s)
{
    if (entry.held || (entry.has_chunks && entry.volume_held))
        return entry.left_s ? entry.left_s : 1;
    return entry.left_s > ran_s ? entry.left_s - ran_s : 0;
}

#endif
