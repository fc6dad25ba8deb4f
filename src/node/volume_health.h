/* SPDX-License-Identifier: MIT
 *
 * volume_health.h: the one place that decides a volume's health, for the commands, the dashboard
 * and the metrics. It reads a volume's report (node/cell/report.h), whose member "evidence" has
 * each replica's statement about itself (node/cell/health/evidence.h).
 *
 * Invariants
 *   VH1  Only a replica that may answer clients can say that the volume serves. The registry's
 *        view is no evidence, because it outlives its members.
 *   VH2  A volume is healthy only if each replica that takes part says that it is complete and
 *        undamaged. Reports of release 0.3 lack "evidence"; there the primary speaks for all.
 *   VH3  A known fault is reported before a lack of evidence.
 */
#ifndef PACTFS_NODE_VOLUME_HEALTH_H
#define PACTFS_NODE_VOLUME_HEALTH_H

#include <jansson.h>

#include "core/contract/contract.h"

/* The numbers are the values of the metric pactfs_volume_health. */
enum health_state {
    HEALTH_HEALTHY = 0,
    HEALTH_DEGRADED = 1,    /* programs go on */
    HEALTH_UNAVAILABLE = 2, /* some or all calls wait or fail */
    HEALTH_UNKNOWN = 3,
};

struct volume_health {
    enum health_state state;
    char text[192]; /* "healthy", or a few words on the most important fault */
};

struct volume_health volume_health(const json_t *report);
/* Sets "health" and "health_text" in `row`, which may be the report itself. */
void volume_health_put(json_t *row, const json_t *report);

/* False: the report's contract is not understood, because a newer node wrote it. */
bool volume_contract(const json_t *report, struct contract *out);
/* Those that are reachable; where replicas vote or answer alone, the others stay in the view. */
uint32_t volume_members(const json_t *report);
/* All replicas are known to take part, and none is being repaired or moved. */
bool volume_whole(const json_t *report);
/* Damaged places that are not repaired yet: in the reporting replica, and in all replicas. */
uint64_t replica_damage(const json_t *report);
uint64_t volume_damage(const json_t *report);
/* How many snapshots, the oldest, the complete replicas cannot read. Nodes of 0.4 do not say. */
struct snapshot_losses {
    uint64_t least, most, at_primary;
    const char *best,
        *worst; /* the names of nodes with `least` and `most`, in the report; or NULL */
};
struct snapshot_losses volume_snapshot_losses(const json_t *report);
/* Is a copy of a chunk missing or misplaced? */
bool chunks_lack(const json_t *report);
/* "12 s", "3 min", "2 h", rounded up. Returns buf. */
const char *time_roughly(uint64_t ms, char buf[32]);

#endif
