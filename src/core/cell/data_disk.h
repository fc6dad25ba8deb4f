/* SPDX-License-Identifier: MIT
 *
 * data_disk.h: when a node trusts a data disk, and when the disk leaves its list.
 *
 * The disk and the home each have a *generation*, which the running node raises. The home's
 * incarnation cannot serve for that: it advances only with replicas and a registry, and an outdated
 * home takes a new one by itself.
 *
 * Invariants
 *   DG1  The home's number is durable before the disk gets it. So a disk is *ahead* only of a home
 *        that was restored or copied.
 *   DG2  Such a home changes neither number until an administrator accepts the disk.
 *   DG3  What it deletes from that disk goes into quarantine.
 *   DK3  A disk is taken off the list only when it is drained (drain.h) and has no copy of a volume
 *        that can be restored, or when it is adopted or replaced. That deletes no copy.
 */
#ifndef PACTFS_CORE_CELL_DATA_DISK_H
#define PACTFS_CORE_CELL_DATA_DISK_H

#include "core/cell/drain.h"

struct disk_generation {
    uint64_t of_disk, of_home;
};

static inline bool disk_is_ahead(struct disk_generation generation)
{
    return generation.of_disk > generation.of_home;
}

enum generation_place { GENERATION_IN_HOME, GENERATION_ON_DISK };
typedef enum err generation_write(const void *ctx, enum generation_place place, uint64_t number);
/* DG1, for a disk that is not ahead. `store` is durable when it returns. An error is the disk's. */
enum err data_disk_raise(struct disk_generation *generation, generation_write *store,
                         const void *ctx);
/* DG3: are the chunks of a purged volume erased at once? */
bool data_disk_may_erase(struct disk_generation generation);

/* What a look at the disk has found. */
struct disk_seen {
    bool present;     /* its label is there; else only `instead` is set */
    uint32_t instead; /* another disk is mounted at its path; 0: none */
    uint32_t node;    /* that the label names; 0: not known */
    struct env_space space;
    bool lacks_inodes;
    uint64_t device;
    struct disk_generation generation;
    bool read_only;
    uint8_t restorable[16]; /* a deleted volume with copies there; or zeros */
    bool cleared;           /* it was drained and empty, and has lost its label */
};

struct data_disk {
    uint32_t number;
    bool draining, drained;
    uint32_t clear_tries;
    struct disk_seen seen;
};

/* The deleted volume that keeps the disk on the list, or NULL. */
const struct cell_volume *data_disk_needed_by(const struct plane *plane,
                                              const struct data_disk *disk);
/* Its label names another node. */
bool data_disk_is_adopted(const struct plane *plane, const struct data_disk *disk);
/* Begins or cancels its removal. */
void data_disk_set_draining(struct plane *plane, struct data_disk *disk, bool draining);
/* While it drains; sets `drained`. True: it leaves the list, because no look would end. */
bool data_disk_drain(struct plane *plane, struct data_disk *disk, bool stalled,
                     struct drained *out);
/* After a look, which `clears` if it began when the disk was drained. True: it leaves the list. */
bool data_disk_looked(const struct plane *plane, struct data_disk *disk, bool clears);

struct chunk_disk_condition data_disk_condition(const struct data_disk *disk);
/* ok, draining, stalled, unavailable, read-only or ahead */
const char *data_disk_state(const struct data_disk *disk, bool stalled);

#endif
