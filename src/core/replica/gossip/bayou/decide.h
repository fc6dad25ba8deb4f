/* SPDX-License-Identifier: MIT
 *
 * decide.h: what a replica has its council decide (council.h): the changes of clients that ask for
 * that, and, where the order is committed, that of all others.
 */
#ifndef PACTFS_REPLICA_LAZY_DECIDE_H
#define PACTFS_REPLICA_LAZY_DECIDE_H

#include "core/env/env.h"
#include "core/replica/gossip/bayou/council.h"
#include "core/replica/gossip/journal.h"

struct lazy;
struct message;

struct deciding {
    struct council council;
    struct env_timer soon;
    struct stamp seat;   /* of the record that has it */
    bool wants[3];       /* levels that changes wait for: enum journal_level */
    bool offered;        /* they could use the turn */
    bool told;           /* that they wait for other replicas */
    uint64_t since;      /* they wait; or 0 */
    uint64_t began;      /* this replica's ballot */
    uint64_t rests;      /* until then no immediate change is tried */
    uint64_t next_order; /* LZ7: the earliest moment for another decision about the order */
    uint64_t tentative;  /* LZ7: there is something without a final place since then; or 0 */
    uint64_t open;       /* something is accepted, and not known to be decided, since then; or 0 */
};

void decide_begin(struct lazy *l);
/* The journal is loaded, and the volume is here. */
void decide_load(struct lazy *l);
void decide_end(struct lazy *l);
void decide_assign(struct lazy *l, const uint32_t *nodes, uint32_t count);
void decide_hear(struct lazy *l, uint32_t from, const struct message *m);
void decide_synced(struct lazy *l);
/* A change waits until it is decided. */
void decide_want(struct lazy *l, enum journal_level level);
void decide_soon(struct lazy *l); /* something has changed */
void decide_tick(struct lazy *l);
/* Of all that is here up to `time`: up to what time nothing more can come from here. */
uint64_t decide_floor(const struct lazy *l, uint64_t time);
/* The same, without regard to decisions that only give an order. */
uint64_t decide_floor_of_changes(const struct lazy *l, uint64_t time);

#endif
