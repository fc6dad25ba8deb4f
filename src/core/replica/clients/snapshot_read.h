/* SPDX-License-Identifier: MIT
 *
 * snapshot_read.h: the volume as it was at an earlier time, for those who only read it. The law is
 * in snapshot_read.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_SNAPSHOT_READ_H
#define PACTFS_REPLICA_CLIENTS_SNAPSHOT_READ_H

#include "core/store/store.h"

#define SNAPSHOT_READS_MAX 256u /* at once */

struct clients;
struct call;

/* One state that somebody reads. */
struct snapshot_read {
    struct snapshot_read *next;
    uint64_t session, id;
    uint64_t used; /* when it was asked for something last */
    struct stamp at;
    uint64_t only; /* of this file alone: A6; or 0 */
    struct store_pin pin;
};

struct snapshot_reads {
    struct snapshot_read *first;
    uint32_t count;
    uint64_t clock; /* A7 of snapshot_read.c; 0: not drawn yet */
};

/* Begins one, ends one, or reads in one. False: the operation is about none that is known here. */
bool snapshot_read_takes(struct call *call);
/* The state in which the call reads; *whole: false if only one file can be read there (A6). False:
 * it reads in none that is known here. */
bool snapshot_read_state(const struct call *call, struct stamp *at, bool *whole);
/* Where nothing is known of clients: those end that nobody has used for a while. */
void snapshot_reads_tick(struct clients *c);
/* Those of a session (0: all) are forgotten. */
void snapshot_reads_end(struct clients *c, uint64_t session);

#endif
