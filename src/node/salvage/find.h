/* SPDX-License-Identifier: MIT
 *
 * find.h: what the directories that a user names hold. All calls block and change nothing.
 */
#ifndef PACTFS_NODE_SALVAGE_FIND_H
#define PACTFS_NODE_SALVAGE_FIND_H

#include "io/s3/store.h"

/* Canonical paths, each once. */
struct paths {
    char **items;
    uint32_t count, room;
};

struct findings {
    struct paths stores;
    struct paths disks; /* that contain chunks/ */
    struct paths homes;
};

/* Adds what is in a home, a data disk, a quarantine, a replica's directory or a store. A home
 * around `dir` contributes its chunks and disks. False: `dir` is none of these. */
bool findings_add(struct findings *found, const char *dir);
void findings_free(struct findings *found);

/* The definition of an S3 store, from the newest copy of the registry that knows it. NOENT. */
enum err findings_s3_store(const struct findings *found, const char *name, struct s3_store *out);

/* Keeps the process that owns this store from starting until *fd is closed; -1: there is no such
 * process. False: it runs. */
bool store_lock_owner(const char *store, int *fd);

#endif
