/* SPDX-License-Identifier: MIT
 *
 * leaving.h: a write-back client makes sure that its session has ended. If its CLOSE were lost, as
 * in a failover, others would wait a whole grace period for changes that it does not have.
 *
 * CLOSE has no answer, so each one is followed by a RENEW, which an ended session is refused.
 *
 * Invariants
 *   LV1  A client that leaves has no change under way, and asks for no new session.
 *   LV2  It waits only for a volume that it has heard lately, and only for one failover.
 */
#ifndef PACTFS_CLIENT_SESSION_LEAVING_H
#define PACTFS_CLIENT_SESSION_LEAVING_H

#include <stdbool.h>
#include <stdint.h>

struct remote;

struct leaving {
    enum { LEAVING_NOT, LEAVING_WAITS, LEAVING_OVER } state;
    uint64_t until_ns;
    void (*done)(void *ctx);
    void *ctx;
};

/* Before remote_free, when no request is under way. True: there is nothing to wait for. False:
 * `done` runs once, later, and must not free the remote itself. */
bool remote_leave(struct remote *remote, void (*done)(void *ctx), void *ctx);

/* Does the volume have every change that was answered here, as durably as the contract promises?
 * Then nothing is lost if it cannot be reached for a last sync. */
bool remote_is_clean(const struct remote *remote);

/* --- for the files of the session --- */

void leaving_tick(struct remote *remote, uint64_t now);
/* The primary does not know the session. False: the client is not leaving. */
bool leaving_confirmed(struct remote *remote);

#endif
