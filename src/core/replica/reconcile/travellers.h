/* SPDX-License-Identifier: MIT
 *
 * travellers.h: the machines that have taken the volume along, as the volume itself notes them:
 * traces (trace.h) of the number 0.
 */
#ifndef PACTFS_REPLICA_APART_TRAVELLERS_H
#define PACTFS_REPLICA_APART_TRAVELLERS_H

#include "core/replica/reconcile/trace.h"

struct traveller {
    uint32_t node;     /* its number */
    uint64_t id;       /* by which it shows that the number is its own */
    uint64_t taken;    /* of its changes, all up to this number */
    uint64_t seen;     /* the order up to which its disk has everything; 0: it never said */
    uint64_t since;    /* from this order on its programs may know numbers of inodes; or 0 */
    uint64_t heard;    /* when it was heard of last; 0: there is no such machine */
    bool gone;         /* somebody said that its copy is, or it did: nothing waits for it */
    struct bytes name; /* lives as the trace's */
};

/* What one of the traces says. */
struct traveller traveller_of(const struct trace *trace);
/* OK, also when there is none. NEED, CORRUPT. */
enum err traveller_get(struct workspace *ws, uint32_t node, struct traveller *out);
void traveller_put(struct workspace *ws, const struct traveller *traveller);
/* Does the volume wait for any? */
enum err travellers_any(struct workspace *ws, bool *any);

#endif
