/* SPDX-License-Identifier: MIT
 *
 * health_space.h: when space counts as short, and what holds it.
 */
#ifndef PACTFS_CELL_HEALTH_SPACE_H
#define PACTFS_CELL_HEALTH_SPACE_H

#include "core/base/line.h"
#include "core/contract/contract.h"

struct arena;
struct store;

enum space_holder {
    HOLDER_FILES,
    HOLDER_SNAPSHOTS,
    HOLDER_VERSIONS,
    HOLDER_HISTORY, /* a volume has both of these, and its store counts them together */
    HOLDER_CHUNKS,  /* of files or of history: no store knows which */
    HOLDER_UNSPLIT, /* likewise, of the log of a volume with versions and very many files */
    HOLDER_OPEN_DELETED,
    /* only of a disk */
    HOLDER_LOG, /* not cleaned yet, or kept for replicas that are away */
    HOLDER_DELETED_VOLUMES,
    HOLDER_QUARANTINE,
    HOLDER_REGISTRY, /* the files of its member */
    HOLDER_RESERVE,  /* free, but kept for the registry */
    HOLDER_OTHER,
    HOLDERS
};

/* Estimates. All zero: not known. */
struct space_use {
    uint64_t bytes[HOLDERS];
};

/* For JSON: "open_deleted_files". Static. */
const char *space_holder_name(enum space_holder holder);

bool space_is_scarce(uint64_t total, uint64_t available);
/* Too little for a replica to take the changes that may be under way to it. */
bool space_is_exhausted(uint64_t available);
/* Would the contract's size refuse a large write? */
bool space_size_reached(const struct store *store, const struct contract *contract);

/* Adds what the volume in `store` takes, which has `chunk_bytes` in chunks. Reads up to some
 * thousand inodes, so call it only when space is short. */
void space_add_volume(struct space_use *use, struct store *store, const struct contract *contract,
                      uint64_t chunk_bytes);
/* The same, of what the store takes on its own disk. */
void space_add_store(struct space_use *use, struct store *store, const struct contract *contract);
/* The names of its oldest snapshots, the oldest first, in the arena. Returns their number. */
#define SPACE_SNAPSHOTS_TOLD 16u
uint32_t space_oldest_snapshots(struct store *store, struct arena *arena,
                                const char *names[SPACE_SNAPSHOTS_TOLD]);
/* Whatever of `used` bytes has no holder yet is other data. */
void space_add_rest(struct space_use *use, uint64_t used);
/* Adds "; held by snapshots (80 MiB), files (20 MiB)", the largest first; nothing if not known. */
void space_print(const struct space_use *use, struct line *line);

#endif
