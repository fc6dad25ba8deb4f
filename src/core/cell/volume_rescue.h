/* SPDX-License-Identifier: MIT
 *
 * volume_rescue.h: the members of a volume's view are lost for good, and an administrator lets one
 * replica go on alone. Changes that only the members had are lost.
 *
 * Invariants
 *   VR1  There is no rescue while a reachable member has all changes, or may turn out to. Where
 *        replicas vote, there is none while the reachable ones can elect a primary and commit.
 *   VR2  The new view replaces the one that the administrator saw, which is also the survey's.
 *   VR3  Its only member is complete, and the newest unless the administrator names another. The
 *        others join it as any replica does.
 *   VR4  If that replica is fenced, only a request to its node lifts the fence. A view cannot: the
 *        original would take its clone's rescue for its own.
 *   VR5  Where replicas vote, the registry may lack their last views. The new view's number is far
 *        beyond those, or its member would take the rescue for one that it has finished.
 */
#ifndef PACTFS_CORE_CELL_VOLUME_RESCUE_H
#define PACTFS_CORE_CELL_VOLUME_RESCUE_H

#include "core/cell/edit.h"
#include "core/cell/survey.h"

struct volume_rescue {
    struct edit edit; /* first; a command that volume_rescue_make makes */
    /* in */
    const struct survey *survey;
    uint32_t wished; /* node; 0: any */
    /* out */
    char name[RECORD_NAME_MAX];
    const struct copy_row *chosen;
    bool unfences;    /* VR4: the caller does, after the edit */
    struct view next; /* number 0: the edit has not been made */
    struct store_error why;
};

static inline bool copy_is_complete(const struct copy_row *row)
{
    return row->state == COPY_WHOLE || (copy_waits(row->state) && !row->witness);
}

/* The three steps; the survey comes after the first. Each refusal has a sentence. `seen`: the
 * number of the view that the administrator has confirmed. */
enum err volume_rescue_applies(const struct cell_volume *volume, uint64_t seen,
                               struct store_error *why);
enum err volume_rescue_choose(struct volume_rescue *rescue);
enum err volume_rescue_make(struct edit *edit);

#endif
