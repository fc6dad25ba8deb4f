/* SPDX-License-Identifier: MIT
 *
 * kinship.h: the versions of a file share their equal pages on the disk (core/store/dedup.h).
 */
#ifndef PACTFS_REPLICA_RECONCILE_KINSHIP_H
#define PACTFS_REPLICA_RECONCILE_KINSHIP_H

#include "core/store/store.h"

/* The store learns from the traces which files are versions of each other. Every replica and hoard
 * has the traces, so each does this by itself, and nothing is sent. */
void kinship_deduplicate(struct store *store);

#endif
