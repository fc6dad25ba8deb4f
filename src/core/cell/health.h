/* SPDX-License-Identifier: MIT
 *
 * health.h: the one place that decides a volume's health, for the commands, the dashboard and the
 * metrics. The rules are tried in order. Each adds its symptoms; the first gives the verdict.
 *
 * Invariants
 *   HE1  Only a replica that may answer clients can say that the volume serves. The registry's
 *        view is no evidence, because it outlives its members.
 *   HE2  A healthy volume survives as many failures as it is designed to (tolerance.h), and each
 *        replica that takes part says that it is complete and undamaged. Nodes of release 0.3 do
 *        not ask the replicas; there the primary speaks for all.
 *   HE3  A replica's known fault is reported before a lack of evidence.
 *   HE4  A cut link, a slow disk, a reached size and a silent client are named beside any other
 *        fault, because no repair ends them.
 */
#ifndef PACTFS_CELL_HEALTH_H
#define PACTFS_CELL_HEALTH_H

#include "core/cell/tolerance.h"

/* The numbers are the values of the metric pactfs_volume_health. */
enum health_state {
    HEALTH_HEALTHY = 0,
    HEALTH_DEGRADED = 1,    /* programs go on */
    HEALTH_UNAVAILABLE = 2, /* some or all calls wait or fail */
    HEALTH_UNKNOWN = 3,
};

enum symptom {
    SYMPTOM_NOT_JUDGED, /* deleted, in another cell, or of a newer release */
    SYMPTOM_CALLS_WAIT,
    SYMPTOM_CHANGES_WAIT,
    SYMPTOM_UNREADABLE,
    SYMPTOM_STORE_FAILED,
    SYMPTOM_STORE_FULL,
    SYMPTOM_DISK_FULL, /* of other data, at some replica */
    SYMPTOM_SIZE_REACHED,
    SYMPTOM_LACKS_NODES,
    SYMPTOM_LACKS_REPLICAS,
    SYMPTOM_FAULTY_REPLICA,
    SYMPTOM_FAILED_REPLICA,
    SYMPTOM_DAMAGE,
    SYMPTOM_MOVING,
    SYMPTOM_MIGRATING,
    SYMPTOM_REPAIRING,
    SYMPTOM_LAG,
    SYMPTOM_CHUNKS_LACK, /* replicas of them are missing or misplaced */
    SYMPTOM_CHUNKS_STUCK,
    SYMPTOM_LOST_SNAPSHOTS,
    SYMPTOM_NO_EVIDENCE,
    SYMPTOM_FRAGILE, /* it survives fewer failures than it should */
    SYMPTOM_CUT_LINK,
    SYMPTOM_SLOW_DISK,
    SYMPTOM_SILENT_CLIENT,
    SYMPTOMS
};

struct volume_health {
    enum health_state state;
    char text[384];             /* "healthy", or a few words on the most important faults */
    uint32_t symptoms;          /* bits */
    struct tolerance tolerance; /* zero with SYMPTOM_NOT_JUDGED */
    const char *slow_disk;      /* its node's name, in the facts; or NULL */
};

struct volume_health health_assess(const struct health_facts *facts);

static inline bool health_shows(const struct volume_health *health, enum symptom symptom)
{
    return health->symptoms >> symptom & 1;
}

/* All replicas are known to take part and to be current, and none is being repaired or moved. */
bool health_is_complete(const struct volume_health *health);

#endif
