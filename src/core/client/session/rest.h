/* SPDX-License-Identifier: MIT
 *
 * rest.h: an idle client lets its leases expire, and renews its session only rarely. It asks for
 * that with a renewal, and the primary allows it if nobody could have to wait for this client
 * (replica/clients/resting.c). The cache stays, and the next reply renews its leases.
 *
 * Invariants
 *   RS1  It asks to rest only when it has been unused for a while, and holds nothing that depends
 *        on its being heard: no lock, no unsent change, no request, no watcher.
 *   RS2  Any request ends the rest, and so does any doubt about the primary.
 *   RS3  The time in which it has asked nothing does not count as the primary's silence.
 */
#ifndef PACTFS_CLIENT_SESSION_REST_H
#define PACTFS_CLIENT_SESSION_REST_H

#include <stdbool.h>
#include <stdint.h>

struct fs_op;
struct message_terms;
struct remote;

struct rest {
    uint64_t pause_ns; /* between renewals, as the primary has allowed; 0: it does not rest */
    bool is_quiet;     /* and the last one has been answered */
    uint64_t used_ns;  /* when a program last asked for something, or a little later */
    uint64_t answered; /* leases.answered at that time */
};

/* RS1 */
bool rest_is_due(const struct remote *remote, uint64_t now);
/* A renewal is about to be sent. Returns the pause that it asks for, or 0. */
uint64_t rest_renews(struct remote *remote, uint64_t now);
void rest_renewed(struct remote *remote, const struct message_terms *terms);
/* RS2 */
void rest_asks(struct remote *remote, const struct fs_op *op, uint64_t now);
void rest_tick(struct remote *remote, uint64_t now);

#endif
