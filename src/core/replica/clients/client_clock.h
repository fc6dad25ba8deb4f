/* SPDX-License-Identifier: MIT
 *
 * client_clock.h: a client's clock shows that the primary's has stood still.
 *
 * A hypervisor stops all clocks of a paused guest, so the resumed primary believes in a lease that
 * has long ended. Its clients' clocks have run on, and each request and renewal says when it was
 * sent. That costs a few bytes, and no round trip.
 *
 * Definitions
 *   sample  the client's time in one message, with the primary's time when that arrived
 *   proven  the primary's lease began after the sample, so a pause between them does no harm
 *   lag     how much more the client's clock has advanced than the primary's, since a proven sample
 *
 * Invariants
 *   CK1  For a session, the primary's lease and each promise are shorter by the lag. With no lease
 *        left it is sent elsewhere, until the members' answers have proven a new sample.
 *   CK2  A client's clock concerns only its own session.
 *   CK3  The first sample of a term counts as proven, or each client would wait for a heartbeat.
 *        So a pause before it is not noticed, nor one that stops the client's clock too.
 */
#ifndef PACTFS_REPLICA_CLIENTS_CLIENT_CLOCK_H
#define PACTFS_REPLICA_CLIENTS_CLIENT_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

struct clients;
struct message;

struct clock_sample {
    uint64_t theirs_ns, ours_ns; /* theirs_ns 0: there is none */
};

struct client_clock {
    uint64_t said_ns; /* in its newest message */
    struct clock_sample waiting;
    /* The smaller lag of the two counts, because a message that was delayed looks like a pause. */
    struct clock_sample proven[2];
};

/* A request or a renewal has come to the primary. */
void client_clock_heard(const struct clients *c, struct client_clock *clock,
                        const struct message *m);
/* 0 in the usual case. */
uint64_t client_clock_lag(const struct clients *c, const struct client_clock *clock);
/* CK1: by this clock too, the lease had not ended when the newest message was sent. */
bool client_clock_admits(const struct clients *c, const struct client_clock *clock);

#endif
