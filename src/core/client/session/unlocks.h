/* SPDX-License-Identifier: MIT
 *
 * unlocks.h: the barrier of an unlock that this client grants by itself (delegations.c). One that
 * goes to the primary follows the earlier changes anyway (J2 of replica/clients/write_back.c).
 *
 * Invariants
 *   UL1  An unlock returns when the changes that were answered under a lock have been made. It
 *        fails if one of them has. With none under way, it costs nothing.
 *   UL2  That does not hold for a shared lock of a program that has not made the last of them, nor
 *        while the mount keeps other machines from the whole file (M1 of io/fuse/shm.c).
 */
#ifndef PACTFS_CLIENT_SESSION_UNLOCKS_H
#define PACTFS_CLIENT_SESSION_UNLOCKS_H

#include "core/replica/request.h"

struct remote;

struct unlocks {
    uint64_t last;             /* the last change that UL1 covers */
    struct program_id program; /* that made it */
    struct waiting_unlock {
        struct request *request;
        uint64_t after, since_ns;
    } * waiting; /* oldest first */
    uint32_t count, room;
};

/* The request has been answered as change number write_back.last. */
void unlocks_note_change(struct remote *remote, const struct request *request);
/* Before the lock table changes: will UL1 delay this request? */
bool unlocks_must_wait(struct remote *remote, const struct request *request);
/* It has taken effect here, and ends later. */
void unlocks_wait(struct remote *remote, struct request *request);
/* An answered change has ended. */
void unlocks_followed(struct remote *remote, uint64_t sequence, enum err err);
void unlocks_tick(struct remote *remote, uint64_t now);
void unlocks_give_up(struct remote *remote);

#endif
