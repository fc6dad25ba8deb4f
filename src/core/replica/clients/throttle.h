/* SPDX-License-Identifier: MIT
 *
 * throttle.h: admission control for large writes, so that small changes pass them.
 *
 * The log has one order, so a small change waits for all data that was logged before it. The
 * primary therefore keeps large writes out of the log while they slow down other clients.
 *
 * Definitions
 *   backlog  the bytes of large writes that are in the log, and not stable yet (group.h)
 *   idle     the time that a small change takes to commit without a backlog
 *
 * Invariants
 *   WT1  A large write waits only while the backlog has reached the limit. The limit is at least
 *        THROTTLE_LEAST, which replicas sync without being asked, so large writes never starve.
 *   WT2  The limit halves when a small change takes more than twice the idle time, and else grows.
 *        Only a change that began after the last adjustment counts.
 *   WT3  A client with a backlog does not count: its own changes keep their order anyway.
 *   WT4  The limit ends THROTTLE_LASTS_NS after its last adjustment.
 */
#ifndef PACTFS_REPLICA_CLIENTS_THROTTLE_H
#define PACTFS_REPLICA_CLIENTS_THROTTLE_H

#include "core/store/object.h"

#define THROTTLE_LARGE    (128u << 10) /* bytes of a large write, at least */
#define THROTTLE_LEAST    (512u << 10)
#define THROTTLE_LASTS_NS UINT64_C(2000000000)
#define THROTTLE_WRITES   64u /* further ones are added to the newest */

/* All zero at first. */
struct throttle {
    struct throttled_write {
        struct stamp stamp;
        uint64_t session, bytes;
    } writes[THROTTLE_WRITES]; /* a ring, in the order of the log */
    uint32_t first, count;
    uint64_t backlog, limit; /* limit 0: none */
    uint64_t idle_ns, adjusted_ns;
};

/* Times one small change. All zero: it does not count. */
struct throttle_probe {
    enum { PROBE_UNUSED, PROBE_IDLE, PROBE_LOADED } kind;
    uint64_t began_ns;
};

bool throttle_admits(const struct throttle *throttle, uint64_t now_ns);
void throttle_logged(struct throttle *throttle, const struct throttled_write *write);
/* The log is stable up to there. True: a write that had to wait may be admitted now. */
bool throttle_stable(struct throttle *throttle, struct stamp stable);

/* A small change or a sync begins to wait for the replicas, and is answered. */
struct throttle_probe throttle_probe(const struct throttle *throttle, uint64_t session,
                                     uint64_t now_ns);
void throttle_answered(struct throttle *throttle, struct throttle_probe probe, uint64_t now_ns);

#endif
