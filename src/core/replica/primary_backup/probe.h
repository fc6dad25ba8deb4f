/* SPDX-License-Identifier: MIT
 *
 * probe.h: the protocol state of a replica, for the simulator's observer. A probe changes nothing,
 * and is cheap enough to be taken after every event.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_PROBE_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_PROBE_H

#include "core/replica/primary_backup/primary.h"

enum probe_proposal { PROPOSAL_NONE, PROPOSAL_SENT, PROPOSAL_UNSURE, PROPOSAL_REPEATED };

struct primary_probe {
    enum replica_role role;
    uint64_t view, term_from; /* numbers: of the view that it knows; of its first as primary */
    uint32_t primary;         /* of that view */
    struct stamp last, durable, committed;
    uint64_t frozen_until; /* after it has answered a flush in this view; else 0 */
    enum probe_proposal proposal;
    struct view proposed; /* set only with a proposal */
    bool whole, serves, writes, frozen, fenced, forgot, yields, stopping, resigned;
    bool has_flushes; /* a candidate: another member has given it its records */
    bool outwaits;    /* L9: nobody can see its records yet */
    bool owes;        /* changes wait for the leases of earlier primaries */
    /* Of a primary: the positions by which it commits. */
    uint32_t follower_count;
    struct probe_follower {
        uint32_t node;
        struct stamp held;
    } followers[GROUP_MAX];
};

/* `rm` has the operations primary_scheme. */
void primary_probe(const struct replica_manager *rm, struct primary_probe *out);
/* The predecessor of one of its latest records. False: that record is not in memory. */
bool primary_probe_record(const struct replica_manager *rm, struct stamp stamp,
                          struct stamp *before);

#endif
