/* SPDX-License-Identifier: MIT
 *
 * barrier.h: a replica's clients at a barrier. The invariants are in barrier.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_BARRIER_H
#define PACTFS_REPLICA_CLIENTS_BARRIER_H

#include "core/replica/barrier.h"
#include "core/replica/manager.h"

struct call;
struct clients;
struct session;

/* What a multi-site replica does with its clients' changes. */
enum admission {
    ADMISSION_OPEN,
    ADMISSION_CLOSED,  /* they wait, because the replica is about to be removed */
    ADMISSION_REMOVED, /* they are sent elsewhere */
};

struct barriers {
    uint64_t lost_at;             /* the last recall before a session was last given up; or 0 */
    char client[RM_MACHINE_NAME]; /* the cause of the last failure; may be empty */
    struct {
        uint64_t at; /* as lost_at */
        char client[RM_MACHINE_NAME];
    } omitted; /* BX3: the bound client that was last left out */
    enum admission admission;
};

struct call_barrier {
    struct replica_barrier barrier;
    bool is_passed;
    uint64_t told_ns;      /* when its client was last told to wait */
    struct bytes left_out; /* for the reply */
};

/* Before a call is executed. True: it has been parked, or answered. */
bool barrier_takes(struct call *call);
/* OK: BX1 holds for all sessions but `asker`. AGAIN: call again later. TIMEOUT: BX2. */
enum err barrier_flush_clients(struct clients *c, struct replica_barrier *barrier, uint64_t asker);
/* The session is about to lose its leases without its client's consent. */
void barriers_lose(struct clients *c, const struct session *session);

void barrier_admit(struct clients *c, enum admission admission);
/* BX4. True: no client's change can be made here any more. Else call again later. */
bool barrier_is_closed(struct clients *c);

#endif
