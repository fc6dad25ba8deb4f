/* SPDX-License-Identifier: MIT
 *
 * locks.h: what the programs of this machine hold, and what they wait for. The law is in locks.c.
 */
#ifndef PACTFS_AGENT_LOCKS_H
#define PACTFS_AGENT_LOCKS_H

#include <bsd/sys/queue.h>

#include "core/client/executor.h"
#include "core/client/session/delegations.h"
#include "core/client/session/unlocks.h"
#include "core/lock/table.h"
#include "core/wire/message.h"

struct remote;
struct slot;
struct lock_ask;

struct agent_locks {
    struct lock_table *table;    /* held, as session 0 */
    TAILQ_HEAD(, lock_ask) asks; /* requests for locks, in their order */
    uint64_t number;             /* of the last */
    uint64_t claimed;            /* of the view whose primary has asked for what is held */
    /* Where the primary does not remember who has locks (replica/clients/stateless.c): */
    uint64_t era;      /* of those that are held; 0: it does */
    uint64_t until;    /* they were renewed for so long */
    struct lock *lost; /* owners that have not been told, or go on */
    uint32_t lost_count, lost_room;
    struct delegations delegations;
    struct unlocks unlocks;
};

void agent_locks_init(struct remote *remote);
void agent_locks_free(struct remote *remote);
/* slots_execute for all that are no locks. */
bool agent_locks_execute(struct executor *executor, struct request *request);
void agent_locks_cancel(struct executor *executor, struct request *request);
bool agent_locks_lost(const struct executor *executor, const struct lock *lock);
/* Somebody here has lost a lock on this inode and goes on. */
bool agent_locks_fenced(const struct remote *remote, uint64_t ino);
/* The era of the locks that are held; 0: there are none. */
uint64_t agent_locks_fence(const struct remote *remote);
/* Likewise, of what the operation rests on, or asks for. */
uint64_t agent_locks_rest(const struct remote *remote, const struct fs_op *op);
/* The answer to a renewal. */
void agent_locks_renewed(struct remote *remote, const struct message *renewed);
void agent_locks_claim(struct remote *remote, uint32_t from, const struct message *message);
void agent_locks_granted(struct remote *remote, const struct message *message);
/* The answer to a request for a lock is of an earlier primary, which may have given it to others
 * since. */
bool agent_locks_outdated(const struct remote *remote, const struct slot *slot,
                          const struct message *answer);
void agent_locks_session_lost(struct remote *remote);
/* Only these are lost: core/lock/taken.h. */
void agent_locks_taken(struct remote *remote, struct bytes taken);
void agent_locks_lose(struct remote *remote, const struct lock *lock);
void agent_locks_view_changed(struct remote *remote);
bool agent_locks_in_use(const struct remote *remote);
void agent_locks_tick(struct remote *remote, uint64_t now);
void agent_locks_give_up(struct remote *remote);

#endif
