/* SPDX-License-Identifier: MIT
 *
 * expiry.h: when data in quarantine (node/quarantine.h) expires.
 *
 * Invariants
 *   EX1  A replica that may have the only copy of acknowledged changes is *held*. Its time does not
 *        run until an administrator acknowledges it.
 *   EX2  Nor does that of its volume's chunks and objects, on any node: it may refer to them.
 *
 * While a node has entries, the registry has the key quarantine/NODE. Its value, the node's
 * *summary*, is "1" and the UUIDs of the volumes of which it holds a replica.
 */
#ifndef PACTFS_CELL_EXPIRY_H
#define PACTFS_CELL_EXPIRY_H

#include "core/base/text.h"
#include "core/cell/plane.h"

struct expiry {
    uint64_t left_s;
    bool held;
    bool has_chunks;  /* or objects */
    const char *uuid; /* of its volume, in hexadecimal */
};

/* Zeroed at first. */
struct expiry_summary {
    struct text text; /* the caller frees it */
    bool publishing;
};

/* Adds one of this node's entries. */
void expiry_summarise(struct expiry_summary *summary, const char *uuid, bool held);
/* Once a second, when the summary has all entries: brings the node's key up to date. */
void expiry_publish(struct expiry_summary *summary, struct plane *plane);
const struct key_entry *expiry_key(const struct catalog *catalog, uint32_t node);
/* The summaries of all nodes, in `out`, which was empty. NULL: the registry has not told them. */
const char *expiry_holds(const struct expiry_summary *own, const struct catalog *catalog,
                         struct text *out);
/* The seconds that are left after the node has run for another `ran_s`; 0: it has expired. */
uint64_t expiry_after(struct expiry entry, uint64_t ran_s, const char *holds);

#endif
