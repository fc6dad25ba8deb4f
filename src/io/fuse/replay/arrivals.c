/* SPDX-License-Identifier: MIT
 *
 * arrivals.c: a program watches a new directory by its path. If a directory above has been renamed
 * by then, that fails, and the rename's event does not make it try again. A local file system has
 * the same race, but the replay's lag makes it likely. So the new directory is announced again.
 *
 * Invariants
 *   RA1  After a directory's rename, a CREATE is repeated for each directory below it that was
 *        announced later than REACTION_NS before the rename's commit.
 *   RA2  One rename repeats an announcement once at most.
 */
#include "io/fuse/replay/private.h"

#define REACTION_NS UINT64_C(2000000000) /* that a watcher may need, plus the clocks' skew */

static bool is_below(const struct shadow *shadow, const struct shadow_name *name, uint64_t top)
{
    struct text path = {0};
    const bool found = shadow_path(shadow, top, name->dir, &path);
    text_free(&path);
    return found;
}

void arrivals_note(struct replay *replay, const struct step *change, uint64_t time_ns)
{
    struct replay_memory *memory = replay->memory;
    const uint64_t now_ns = replay_wall_ns(replay);
    INVARIANT(change->is_dir && change->at.dir);
    if (change->call == REPLAY_RENAME) {
        const uint64_t gap_ns = replay->rescan.since_ns;
        replay->repeat = (struct repeat){.below = change->ino,
                                         .since_ns = time_ns ? time_ns : gap_ns,
                                         .next = memory->arrival_count - REPLAY_ARRIVALS,
                                         .end = memory->arrival_count};
    }
    memory->arrivals[memory->arrival_count++ % REPLAY_ARRIVALS] =
        (struct arrival){change->ino, now_ns};
}

bool arrivals_next(struct replay *replay, struct event *out)
{
    struct repeat *repeat = &replay->repeat;
    while (repeat->next != repeat->end) {
        struct arrival *arrival = &replay->memory->arrivals[repeat->next++ % REPLAY_ARRIVALS];
        if (!arrival->ino || arrival->time_ns + REACTION_NS < repeat->since_ns) /* RA1 */
            continue;
        const struct shadow_name *name = shadow_of_directory(replay->shadow, arrival->ino);
        if (!name || !is_below(replay->shadow, name, repeat->below))
            continue;
        *out = (struct event){.kind = EVENT_CREATE,
                              .ino = arrival->ino,
                              .is_dir = true,
                              .at = {bytes_from(name->name), name->dir}};
        arrival->ino = 0; /* RA2 */
        return true;
    }
    return false;
}
