/* SPDX-License-Identifier: MIT
 *
 * data_disk.c: see data_disk.h.
 */
#include "core/cell/data_disk.h"

#include "core/base/assert.h"
#include "core/base/mark.h"

#define CLEAR_TRIES 10u /* looks at a drained disk, while the last deletions arrive */

/* --- generations --- */

enum err data_disk_raise(struct disk_generation *generation, generation_write *store,
                         const void *ctx)
{
    INVARIANT(!disk_is_ahead(*generation)); /* DG2 */
    if (MUTANT(disk_raised_first))
        (void)store(ctx, GENERATION_ON_DISK, generation->of_disk + 1);
    if (generation->of_home == generation->of_disk &&
        store(ctx, GENERATION_IN_HOME, generation->of_home + 1) == OK)
        generation->of_home++;
    enum err err = store(ctx, GENERATION_ON_DISK, generation->of_home);
    if (err == OK)
        generation->of_disk = generation->of_home;
    INVARIANT(!disk_is_ahead(*generation)); /* DG1 */
    return err;
}

bool data_disk_may_erase(struct disk_generation generation)
{
    return !disk_is_ahead(generation) || MUTANT(disk_ahead_erased);
}

/* --- removal --- */

const struct cell_volume *data_disk_needed_by(const struct plane *plane,
                                              const struct data_disk *disk)
{
    const struct cell_volume *volume = catalog_volume(&plane->catalog, disk->seen.restorable);
    return volume && cell_may_restore_chunks(volume) && !MUTANT(disk_drops_restorable) ? volume
                                                                                       : NULL;
}

bool data_disk_is_adopted(const struct plane *plane, const struct data_disk *disk)
{
    return disk->seen.node && disk->seen.node != plane->catalog.self;
}

void data_disk_set_draining(struct plane *plane, struct data_disk *disk, bool draining)
{
    INVARIANT(disk->number != DRAIN_NODE);
    if (disk->draining != draining) /* DR1: earlier counts prove nothing */
        drain_forget(plane, plane->catalog.self, disk->number);
    disk->draining = draining;
    disk->drained &= draining;
}

bool data_disk_drain(struct plane *plane, struct data_disk *disk, bool stalled, struct drained *out)
{
    INVARIANT(disk->draining);
    *out = drain_look(plane, plane->catalog.self, disk->number);
    if (out->obstacle.outcome == STEP_WAITS)
        waits_note(plane, &out->obstacle);
    disk->drained = out->empty && !data_disk_needed_by(plane, disk); /* DK3 */
    return disk->drained && stalled;
}

bool data_disk_looked(const struct plane *plane, struct data_disk *disk, bool clears)
{
    INVARIANT(disk->draining || !disk->drained);
    INVARIANT(clears || !disk->seen.cleared); /* DK3 */
    bool tried = disk->drained && clears && !data_disk_needed_by(plane, disk);
    disk->clear_tries = tried ? disk->clear_tries + 1 : 0;
    return data_disk_is_adopted(plane, disk) || disk->seen.cleared ||
           (tried && (!disk->seen.present || disk->clear_tries == CLEAR_TRIES));
}

/* --- health --- */

struct chunk_disk_condition data_disk_condition(const struct data_disk *disk)
{
    return (struct chunk_disk_condition){.read_only = disk->seen.read_only,
                                         .ahead = disk_is_ahead(disk->seen.generation),
                                         .unchecked = !disk->seen.present};
}

const char *data_disk_state(const struct data_disk *disk, bool stalled)
{
    if (disk->draining)
        return "draining";
    if (stalled)
        return "stalled";
    if (!disk->seen.present)
        return "unavailable";
    return disk->seen.read_only                   ? "read-only"
           : disk_is_ahead(disk->seen.generation) ? "ahead"
                                                  : "ok";
}
