/* SPDX-License-Identifier: MIT
 *
 * cluster_cold.h: the cold chunks of cluster_chunks.h.
 *
 * Options  cold-data  old chunks are erasure coded with so many data fragments. The parity
 *                     fragments are one fewer than `chunks`, so both survive the same losses
 *          cold-s3    old chunks move to an S3 store, which fails so many calls in a thousand.
 *                     With cold-data, too, the policy changes every two seconds
 */
#ifndef PACTFS_SIM_CLUSTER_COLD_H
#define PACTFS_SIM_CLUSTER_COLD_H

#include "sim/buckets.h"
#include "sim/run/system.h"

struct cluster_cold {
    struct cold_policy policies[3]; /* the first is the one at rest */
    uint32_t count;
    bool healed;
    struct sim_s3 s3;
    struct sim_buckets views[SCENARIO_NODES_MAX];
};

bool cluster_cold_refuses(const struct scenario *scenario, uint64_t domains);
void cluster_cold_init(struct cluster_cold *cold, const struct scenario *scenario);
struct cold_policy cluster_cold_policy(const struct cluster_cold *cold, uint64_t now_ns);
void cluster_cold_heal(struct cluster_cold *cold);

/* NULL; or a sentence: its object is not whole or, after the faults, it is not cold. */
const char *cluster_cold_fault(const struct cluster_cold *cold, const uint8_t volume[16],
                               const struct chunk_record *record);
/* Likewise if no record lists an object. */
const char *cluster_cold_stray(const struct cluster_cold *cold, const uint8_t volume[16],
                               struct store *store);

#endif
