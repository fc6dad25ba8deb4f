/* SPDX-License-Identifier: MIT
 *
 * orderer.h: of all replicas that reach each other one orders what clients ask for, so that
 * together they behave like one copy. The law is in orderer.c.
 */
#ifndef PACTFS_REPLICA_OPTIMIST_ORDERER_H
#define PACTFS_REPLICA_OPTIMIST_ORDERER_H

#include "core/wire/message.h"

struct lazy;
struct orderer;

struct orderer *orderer_new(struct lazy *l); /* never NULL; l outlives it */
void orderer_free(struct orderer *o);
void orderer_abandon(struct orderer *o); /* as if the process had died */

/* All of these take NULL, for volumes whose replicas answer alone. */

/* Is this replica the one that orders? */
bool orderer_leads(const struct orderer *o);
/* And may it answer now? */
bool orderer_serves(const struct orderer *o);
/* Does this replica order without waiting for that node? */
bool orderer_excludes(struct orderer *o, uint32_t node);
/* Does somebody lack what was answered, or has something that is not here? Then there may be
 * changes of two sides of which the verdicts are yet to come. */
bool orderer_parted(const struct orderer *o);
/* It follows another, which it has just heard of. */
bool orderer_follows(const struct orderer *o);
bool orderer_busy(const struct orderer *o);
/* Transactions that were undone, until people have taken them from the list; 1,000 at most. */
uint32_t orderer_undone(const struct orderer *o);

void orderer_tick(struct orderer *o);
void orderer_heard(struct orderer *o, uint32_t from, const struct message *m);
/* More is on the disk here, or on that of another. */
void orderer_stored(struct orderer *o);
/* The process ends: somebody else may order at once. */
void orderer_leave(struct orderer *o);
void orderer_return(struct orderer *o); /* it takes part again after all */

#endif
