/* SPDX-License-Identifier: MIT
 *
 * growth.c: see growth.h.
 */
#include "core/cell/growth.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/cell/advice.h"
#include "core/cell/controllers.h"
#include "core/cell/edit.h"
#include "core/contract/pages.h"

static struct bytes text_with(struct contract contract, uint32_t min_replicas, struct arena *arena)
{
    char *text = arena_alloc(arena, CONTRACT_PRINT_MAX);
    INVARIANT(min_replicas > 0 && min_replicas <= contract.replicas); /* GR3 */
    contract.least = min_replicas;
    contract_print_portable(&contract, text, CONTRACT_PRINT_MAX);
    return bytes_from(text);
}

/* After a volume has shrunk, its view still has members that are about to go. */
static uint32_t count_current(const struct cell_volume *volume)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < volume->view.count; i++)
        count += volume_names(volume, volume->view.members[i]);
    return count;
}

/* The other schemes derive min-replicas from the number of replicas. */
void growth_defer(const struct cell_volume *volume, struct record_volume *record,
                  struct arena *arena)
{
    const struct contract *before = &volume->contract;
    struct contract after;
    struct contract_fault fault;
    INVARIANT(contract_parse(record->contract, &after, &fault) == OK);
    const bool grows = after.replicas > before->replicas || volume->record.min_replicas_due;
    const bool waits = after.least > before->least && after.least > count_current(volume);
    record->min_replicas_due = 0;
    if (!volume->sound || !grows || !waits || !advice_may_be_single(before))
        return;
    record->min_replicas_due = after.least;                    /* GR1 */
    record->contract = text_with(after, before->least, arena); /* GR2 */
}

/* --- the controller --- */

static bool is_due(const struct plane *plane, const struct cell_volume *volume)
{
    return volume && volume->record.min_replicas_due && volume_is_live(volume) && !volume->gone &&
           volume->view.primary == plane->catalog.self &&
           count_current(volume) >= volume->record.min_replicas_due;
}

struct raising {
    struct edit edit; /* first */
    uint8_t uuid[16];
};

static enum err raise_minimum(struct edit *edit)
{
    const struct cell_volume *volume = edit_read_volume(edit, ((struct raising *)edit)->uuid);
    if (!is_due(edit->plane, volume))
        return OK;
    struct record_volume record = volume->record;
    const uint32_t due = record.min_replicas_due;
    if (due > volume->contract.least && due <= volume->contract.replicas) /* the registry's word */
        record.contract = text_with(volume->contract, due, &edit->arena);
    record.min_replicas_due = 0;
    edit_put_volume(edit, &record);
    return OK;
}

static void raised(struct edit *edit, enum err err)
{
    (void)err; /* the next tick tries again */
    free(edit);
}

void growth_tick(struct plane *plane)
{
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next) {
        if (!is_due(plane, v))
            continue;
        struct raising *raising = edit_new(sizeof *raising, plane, raise_minimum, raised);
        memcpy(raising->uuid, v->record.identity.uuid, sizeof raising->uuid);
        edit_begin(&raising->edit);
    }
}
