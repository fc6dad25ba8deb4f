/* SPDX-License-Identifier: MIT
 *
 * lease_horizon.h: what a replica must assume about the client leases of earlier primaries, should
 * it become the next one. One pure function decides that, for a failover, a hand-over, a restart
 * and an election alike.
 *
 * Invariants
 *   HZ1  Without other news, a replica assumes that the longest lease has just been granted.
 *   HZ2  Only its direct predecessor, or the proof that there are no leases, moves the horizon
 *        back. The predecessor reports what it has inherited too (horizon_end), so no chain of
 *        restarts, hand-overs and resignations shortens a lease.
 *   HZ3  No news moves the horizon beyond the longest lease, so a wrong message blocks nobody.
 *   HZ4  The earlier primary's own lease counts too. A restarted primary may be a clone, whose
 *        original still answers reads.
 */
#ifndef PACTFS_REPLICA_CLIENTS_LEASE_HORIZON_H
#define PACTFS_REPLICA_CLIENTS_LEASE_HORIZON_H

#include <stdint.h>

struct contract;

/* Times on this replica's monotonic clock. */
struct lease_horizon {
    uint64_t granted;   /* the end of the leases that this process has granted */
    uint64_t inherited; /* of those that others may have. Changes wait for it */
    uint64_t unseen;    /* of those whose holders may lack records of this log. Reads wait too */
};

struct lease_news {
    enum lease_news_kind {
        /* Another replica may grant leases now: this one has started, has entered a view as a
         * follower, has answered a heartbeat, or was fenced until now. */
        LEASES_POSSIBLE,
        /* The same, and this replica is to lead although it was no member (primary.c, L9). */
        LEASES_OF_OTHER_HISTORY,
        LEASES_OF_VOTER,       /* its horizon is `left_ns` away */
        LEASES_OF_PREDECESSOR, /* likewise; it has resigned or handed over, and grants no more */
        LEASES_NONE,           /* the volume is new here, or has no session that could hold one */
        LEASE_NEWS_KINDS,
    } kind;
    uint64_t left_ns;
};

/* How long to wait for a lease that has just been granted, with a margin for clock drift. */
struct lease_bounds {
    uint64_t longest;          /* 0: no read rests on a lease */
    uint64_t of_other_history; /* its primary may serve until its own lease ends, too */
};

struct lease_bounds lease_bounds_of(const struct contract *contract);
struct lease_horizon horizon_after(struct lease_horizon before, struct lease_news news,
                                   struct lease_bounds bounds, uint64_t now);
/* The end of all leases that this replica answers for. */
uint64_t horizon_end(const struct lease_horizon *horizon);

#endif
