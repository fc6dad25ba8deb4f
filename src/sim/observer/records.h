/* SPDX-License-Identifier: MIT
 *
 * records.h: every log record that any replica has written, with its predecessor. They form a tree,
 * and a replica's log is the path from the root to its last record. So the observer knows what a
 * log holds without comparing timestamps, which is where the replicas themselves may err.
 */
#ifndef PACTFS_SIM_OBSERVER_RECORDS_H
#define PACTFS_SIM_OBSERVER_RECORDS_H

#include "core/base/hash_table.h"
#include "core/base/stamp.h"

/* Records are numbered from 1. The root stands for all that the observer has not seen. */
#define RECORD_UNKNOWN 0u
#define RECORD_ROOT    1u

struct record_tree {
    struct hash_table table;
};

/* The first record that is added is the root, and has the parent RECORD_UNKNOWN. */
uint32_t record_tree_add(struct record_tree *tree, struct stamp stamp, uint32_t parent);
uint32_t record_tree_find(const struct record_tree *tree, struct stamp stamp);
/* Does the log that ends with `last` hold the record? False if either is unknown. */
bool record_tree_holds(const struct record_tree *tree, uint32_t last, uint32_t record);
void record_tree_free(struct record_tree *tree);

#endif
