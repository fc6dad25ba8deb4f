/* SPDX-License-Identifier: MIT
 *
 * health_watch.h: turns what a node sees of its replicas, links and registry member into facts
 * (health_facts.h). Times are nanoseconds of the node's monotonic clock.
 *
 * Invariants
 *   HW1  A condition becomes a fact only after it has lasted, so that load does not look like a
 *        fault. It ceases to be one at once.
 *   HW2  Lag is a lower bound: the age of a change that is known to be committed, and that the
 *        replica lacks. The time since an idle volume's last change does not count.
 */
#ifndef PACTFS_CELL_HEALTH_WATCH_H
#define PACTFS_CELL_HEALTH_WATCH_H

#include "core/base/histogram.h"
#include "core/cell/health_facts.h"
#include "core/replica/manager.h"

/* Twice the lease by which the registry notices a dead node. */
#define CONDITION_LASTS_NS UINT64_C(10000000000)

/* Such as a link that is down. Zero it to begin. */
struct condition {
    bool holds;
    uint64_t since_ns;
};
void condition_note(struct condition *condition, bool holds, uint64_t now_ns);
bool condition_lasts(const struct condition *condition, uint64_t now_ns);

#define WATCH_SAMPLES 16u

/* The recent past of one replica. Zero it whenever the replica's store is opened. */
struct replica_watch {
    uint32_t count;
    struct watch_sample {
        uint64_t at_ns;
        struct stamp committed;
        uint64_t stalls, stalled_ns; /* since the store was opened */
    } samples[WATCH_SAMPLES];        /* the newest first */
};

/* Once a second. `syncs`: how long the store's syncs took. */
void replica_watch_note(struct replica_watch *watch, uint64_t now_ns, struct stamp committed,
                        const struct histogram *syncs);
/* Of the replica's own disk. */
struct disk_stalls replica_watch_stalls(const struct replica_watch *watch);
/* Of another replica, if this one leads. Only a quorum commits without a member. */
uint64_t replica_watch_lag_ms(const struct replica_watch *watch, uint64_t now_ns,
                              const struct contract *contract, const struct rm_peer *peer);

/* `there`: it is in the view and reachable. `peer`: as the leading replica has it, or NULL. */
enum standing replica_standing(const struct contract *contract, bool there,
                               const struct rm_peer *peer);

/* What a node that answers says of its own replica. */
struct self_report {
    bool read_only, failed, open, whole;
};
enum statement replica_statement(struct self_report own);

/* What a replica says of the whole volume. */
struct leadership {
    bool leads, serves;
    uint64_t view;
};
/* Two replicas may believe for a moment that they lead. Among equals, `other` stays. */
bool leadership_outranks(struct leadership one, struct leadership other);

#endif
