/* SPDX-License-Identifier: MIT
 *
 * resting.h: the primary's side of client/session/rest.h.
 *
 * Invariants
 *   RZ1  A session may rest only without locks, transactions and leases that are exclusive or
 *        recalled. So its silence delays nobody and costs it nothing.
 *   RZ2  The volume records that before the client hears of it, so a new primary does not wait for
 *        the session either.
 */
#ifndef PACTFS_REPLICA_CLIENTS_RESTING_H
#define PACTFS_REPLICA_CLIENTS_RESTING_H

#include <stdint.h>

struct clients;
struct session;

/* A renewal asks for this pause, or for none (0). Returns the one that is allowed, or 0. */
uint64_t resting_renewed(struct clients *c, struct session *session, uint64_t pause_ns);

#endif
