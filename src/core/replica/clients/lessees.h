/* SPDX-License-Identifier: MIT
 *
 * lessees.h: the clients that hold leases. A stateful server keeps them in its sessions. A replica
 * that answers alone keeps them in memory only; the invariants for that are in lessees.c.
 */
#ifndef PACTFS_REPLICA_CLIENTS_LESSEES_H
#define PACTFS_REPLICA_CLIENTS_LESSEES_H

#include "core/replica/clients/serve.h"

/* Where replicas answer alone, each author of inodes numbers them in a random lane behind
 * APART_INO. */
#define INODE_LANE      (UINT64_C(1) << 16)
#define INODE_LANE_BITS 27u

struct lessees {
    bool soft;           /* they are kept here, and not in the sessions */
    struct sessions all; /* if soft */
    uint32_t withheld;   /* so many updates of the scheme wait for leases: LE3 */
    bool gathers;        /* one of them for all exclusive ones: LE4 */
};

struct sessions *lessees_of(struct clients *c);
struct session *lessee_find(struct clients *c, uint64_t id); /* NULL: it holds none */
/* May the only lease on this inode become exclusive? */
bool lessees_may_exclude(struct clients *c, uint64_t ino);

/* --- for the stateless server; these do nothing unless lessees are soft --- */

/* A request arrives. False: it names an inode number that its sender may not give. */
bool lessees_hear(struct clients *c, uint32_t from, const struct message *request);
/* The request was carried out before / is about to be. */
void lessees_repeated(struct clients *c, const struct message *request);
void lessees_begin_call(struct call *call, const struct message *request);
/* Fills in the answer to an OPEN or a RENEW. */
void lessees_answer(struct clients *c, uint32_t from, const struct message *question,
                    struct message *answer);
/* Its promise has ended, and others go on without its leases: LE5. */
void lessee_revoke(struct clients *c, struct session *lessee);
void lessees_close(struct clients *c, uint64_t id);
void lessees_tick(struct clients *c);
void lessees_forget_all(struct clients *c);

/* --- for the scheme: changes that no client has asked for --- */

/* Before the commit of `ws`. True: leases are in its way, and have been recalled; the commit must
 * be tried again. `interrupts`: the replica will not serve after it. */
bool lessees_delay_update(struct clients *c, struct workspace *ws, bool interrupts);
/* Would it certainly be delayed again? */
bool lessees_block_update(struct clients *c);
/* An update begins / ceases to wait. */
void lessees_withhold(struct clients *c, bool begins);

#endif
