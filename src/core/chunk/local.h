/* SPDX-License-Identifier: MIT
 *
 * local.h: reads a volume's chunks from disks of this machine, without chunk servers.
 *
 * Invariants
 *   CL1  A copy is looked for on every disk, whatever node and disk its record names.
 *   CL2  Each page of a replicated chunk may come from another copy, also from one that the record
 *        does not list. Fragments must have the listed name: those of another code would verify.
 */
#ifndef PACTFS_CHUNK_LOCAL_H
#define PACTFS_CHUNK_LOCAL_H

#include "core/chunk/reader.h"

struct local_chunks {
    const char *const *disks; /* directories that contain chunks/ */
    uint32_t disk_count;
    struct buckets *buckets;
    uint32_t jobs; /* under way, also for reads that have ended */
    /* private */
    struct net net; /* of no node; nothing is sent */
    struct chunk_client client;
    struct chunk_reader reader;
};

/* Becomes the store's chunk reader. */
void local_chunks_begin(struct local_chunks *local, struct env *env, struct store *store);
/* When it has no jobs. */
void local_chunks_end(struct local_chunks *local);

/* Do the disks have enough files for this chunk, which is not in S3? Blocks. */
bool local_chunks_have(const struct local_chunks *local, const struct chunk_record *record);

#endif
