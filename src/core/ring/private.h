/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of a member share.
 */
#ifndef PACTFS_CORE_RING_PRIVATE_H
#define PACTFS_CORE_RING_PRIVATE_H

#include "core/ring/ring.h"

/* --- ring.c: successors and predecessor --- */

void ring_call(struct ring *ring, enum ring_task task, const struct ring_record *to,
               const struct ring_message *request);
/* A request whose record is the member's own. */
void ring_call_as_self(struct ring *ring, enum ring_task task, const struct ring_record *to,
                       enum ring_kind kind);
/* A time between 3/4 and 5/4 of the pause from now, so that members do not act in step. */
uint64_t ring_after(struct ring *ring, uint64_t pause_ms);
/* Brings *due_ms forward to about `pause_ms` from now. */
void ring_hasten(struct ring *ring, uint64_t *due_ms, uint64_t pause_ms);
/* Would this member be a better first successor? */
bool ring_improves(const struct ring *ring, const struct ring_record *member);

/* --- routing.c: fingers, contacts, and the search for split rings --- */

/* Gives *member and all of the ring's entries for it the newest of their records. */
void routing_learn(struct ring *ring, struct ring_record *member);
void routing_heard(struct ring *ring, const struct ring_record *member, bool answered);
void routing_answer(const struct ring *ring, uint64_t key, struct ring_message *reply);
/* Begins a lookup at this member's own tables. */
void routing_begin(struct ring *ring, struct ring_lookup *lookup, enum ring_kind goal,
                   uint64_t key);
void routing_tick(struct ring *ring);
void routing_reply(struct ring *ring, const struct ring_message *reply);

/* --- storage.c: records --- */

bool storage_put(struct ring *ring, const struct ring_record *record);
const struct ring_record *storage_get(const struct ring *ring, uint64_t key); /* or NULL */
/* The neighbours have changed, and with them perhaps the records' owners. */
void storage_recheck(struct ring *ring);
void storage_tick(struct ring *ring);
void storage_reply(struct ring *ring, const struct ring_message *reply);

#endif
