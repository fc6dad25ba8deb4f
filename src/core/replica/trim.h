/* SPDX-License-Identifier: MIT
 *
 * trim.h: traces that nobody needs go, in small steps of whoever leads.
 *
 * Words
 *   floor    an order that all machines for which the volume waits have seen, on their disks
 *   trimmed  the greatest floor up to which traces went; the volume says it (TRACE_TRIMMED)
 *
 * Law
 *   AT1  Only traces of changes up to the floor go. Who changes something later has seen those
 *        changes, and would not ask for their traces.
 *   AT2  `trimmed` is in the record with the first trace that goes, or before it. So a machine that
 *        comes back with less than that is known to be late (late.c), whoever leads by then.
 *   AT3  No machine keeps a trace for longer than the contract says, and one whose copy was given
 *        up keeps none. Without machines no traces are left; `trimmed` is then where the next one
 *        begins.
 *   AT4  The number that a machine's programs know an inode by stays, until they have started anew.
 */
#ifndef PACTFS_REPLICA_APART_TRIM_H
#define PACTFS_REPLICA_APART_TRIM_H

#include "core/replica/execute.h"
#include "core/replica/reconcile/travellers.h"

struct trim_pass; /* private */

/* Begins as zeros, with each reign. */
struct trim {
    uint64_t next_ns;       /* not before, on the monotonic clock */
    uint64_t done;          /* all up to this floor went */
    struct trim_pass *pass; /* NULL: none is under way */
};

/* The next step, if one is due. True: it has committed something. `away_ns`: AT3. */
bool trim_step(struct trim *trim, struct replica *replica, uint64_t away_ns);
void trim_end(struct trim *trim);

#endif
