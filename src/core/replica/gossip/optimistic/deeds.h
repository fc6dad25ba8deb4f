/* SPDX-License-Identifier: MIT
 *
 * deeds.h: what a transaction does, written down change by change, where replicas have to do it
 * anew: those of both sides of a cut that went on (replica/gossip/optimistic).
 */
#ifndef PACTFS_REPLICA_CLIENTS_DEEDS_H
#define PACTFS_REPLICA_CLIENTS_DEEDS_H

#include "core/replica/clients/transaction.h"
#include "core/replica/request.h"

/* Is it, in this volume? Then who leads is the host of all transactions (hosted.c). */
bool deeds_are_kept(const struct clients *c);
/* Can it not be done anew? */
bool deeds_refuse(const struct clients *c, const struct fs_op *op);
/* An operation of the transaction has worked: t->carried grows by it. LIMIT: it is too much. */
enum err deeds_note(struct transaction *t, const struct request *request);
/* Of an inode that a transaction makes: no other side gives it. */
uint64_t deeds_number(struct clients *c);

#endif
