/* SPDX-License-Identifier: MIT
 *
 * arrivals.c: a program watches a new directory by its path, and scans it for subdirectories. That
 * fails if a directory above has been renamed by then. inotifywait also gives up if a name that it
 * has listed is gone when it looks it up. No event makes it try again. A local file system has the
 * same races, but the network's latency makes them likely. So the directory is announced again.
 *
 * Invariants
 *   RA1  After a directory's rename, a CREATE is repeated for each directory below it that was
 *        announced later than REACTION_NS before the rename's commit.
 *   RA2  One rename repeats an announcement once at most.
 *   RA3  A scan is *disturbed* if the lookup of a former name fails while its directory is open.
 *        Then a CREATE is repeated for the highest directory of its path that was announced later
 *        than REACTION_NS before the opening.
 *   RA4  One opening causes one repeat at most, and those within BATCH_NS share it.
 */
#include "io/fuse/replay/private.h"

#define REACTION_NS UINT64_C(2000000000) /* that a watcher may need, plus the clocks' skew */
#define BATCH_NS    UINT64_C(500000000)

struct scan {
    uint64_t dir;
    uint64_t opened_ns; /* the last time, since 1970; 0: it has been disturbed since */
    uint32_t handles;
};
static const struct hash_shape scan_shape = {sizeof(uint64_t), sizeof(struct scan)};

/* --- RA3: scans --- */

void replay_directory_opened(struct mount *mount, uint64_t dir)
{
    if (!mount->replay)
        return;
    struct scan *scan = hash_add(&mount->replay->scans, scan_shape, &dir, NULL);
    scan->opened_ns = replay_wall_ns(mount->replay);
    scan->handles++;
}

void replay_directory_closed(struct mount *mount, uint64_t dir)
{
    struct scan *scan = mount->replay ? hash_find(&mount->replay->scans, scan_shape, &dir) : NULL;
    INVARIANT(!scan || scan->handles > 0);
    if (scan && --scan->handles == 0)
        hash_remove(&mount->replay->scans, scan_shape, &dir);
}

/* The `disturbed` of a directory's last announcement, which may be under way. NULL: it has had none
 * that can have caused the scan. */
static bool *mark_of(struct replay *replay, uint64_t dir, const struct scan *scan)
{
    struct replay_memory *memory = replay->memory;
    struct plan *plan = &replay->plan;
    if (plan->active && plan->change.ino == dir &&
        (plan->change.call == REPLAY_CREATE || plan->change.call == REPLAY_RENAME))
        return &plan->disturbed;
    for (uint32_t i = 1; i <= REPLAY_ARRIVALS; i++) {
        struct arrival *arrival = &memory->arrivals[(memory->arrival_count - i) % REPLAY_ARRIVALS];
        if (arrival->time_ns + REACTION_NS < scan->opened_ns)
            break;
        if (arrival->ino == dir)
            return &arrival->disturbed;
    }
    return NULL;
}

void arrivals_schedule(struct replay *replay)
{
    if (!replay->repeats_due_ns)
        replay->repeats_due_ns = replay->mount->env->ops->mono_ns(replay->mount->env) + BATCH_NS;
}

bool arrivals_disturb(struct replay *replay, uint64_t dir, struct bytes name)
{
    struct scan *scan = hash_find(&replay->scans, scan_shape, &dir);
    bool *highest = NULL;
    if (!scan || !scan->opened_ns || !shadow_find(replay->shadow, dir, name))
        return false;
    for (uint32_t depth = 0; dir && depth < SHADOW_DEPTH_MAX; depth++) {
        const struct shadow_name *own = shadow_of_directory(replay->shadow, dir);
        bool *mark = mark_of(replay, dir, scan);
        highest = mark ? mark : highest;
        dir = own ? own->dir : 0;
    }
    scan->opened_ns = 0; /* RA4 */
    if (!highest)
        return false;
    *highest = true;
    arrivals_schedule(replay);
    return true;
}

/* --- repeats --- */

static bool is_below(const struct shadow *shadow, const struct shadow_name *name, uint64_t top)
{
    struct text path = {0};
    const bool found = shadow_path(shadow, top, name->dir, &path);
    text_free(&path);
    return found;
}

static void begin_repeat(struct replay *replay, enum repeat_cause cause)
{
    const uint32_t count = replay->memory->arrival_count;
    INVARIANT(replay->repeat.next == replay->repeat.end);
    replay->repeat = (struct repeat){.cause = cause, .next = count - REPLAY_ARRIVALS, .end = count};
}

void arrivals_note(struct replay *replay, const struct plan *plan)
{
    struct replay_memory *memory = replay->memory;
    const struct step *change = &plan->change;
    INVARIANT(change->is_dir && change->at.dir);
    if (change->call == REPLAY_RENAME) {
        begin_repeat(replay, REPEAT_RENAMED);
        replay->repeat.below = change->ino;
        replay->repeat.since_ns = plan->time_ns ? plan->time_ns : replay->rescan.since_ns;
    }
    memory->arrivals[memory->arrival_count++ % REPLAY_ARRIVALS] =
        (struct arrival){change->ino, replay_wall_ns(replay), plan->disturbed};
}

/* NULL: it is not repeated. */
static const struct shadow_name *name_to_repeat(const struct replay *replay,
                                                const struct arrival *arrival)
{
    const struct repeat *repeat = &replay->repeat;
    if (!arrival->ino)
        return NULL;
    if (repeat->cause == REPEAT_DISTURBED) /* RA3 */
        return arrival->disturbed ? shadow_of_directory(replay->shadow, arrival->ino) : NULL;
    if (arrival->time_ns + REACTION_NS < repeat->since_ns) /* RA1 */
        return NULL;
    const struct shadow_name *name = shadow_of_directory(replay->shadow, arrival->ino);
    return name && is_below(replay->shadow, name, repeat->below) ? name : NULL;
}

/* RA4. False: no repeats are due now. */
static bool begin_batch(struct replay *replay)
{
    struct env *env = replay->mount->env;
    if (!replay->repeats_due_ns)
        return false;
    const uint64_t now = env->ops->mono_ns(env);
    if (now < replay->repeats_due_ns) {
        env->ops->timer_start(env, &replay->timer, replay->repeats_due_ns - now);
        return false;
    }
    replay->repeats_due_ns = 0;
    begin_repeat(replay, REPEAT_DISTURBED);
    return true;
}

bool arrivals_next(struct replay *replay, struct event *out)
{
    struct repeat *repeat = &replay->repeat;
    while (repeat->next != repeat->end || begin_batch(replay)) {
        struct arrival *arrival = &replay->memory->arrivals[repeat->next++ % REPLAY_ARRIVALS];
        const struct shadow_name *name = name_to_repeat(replay, arrival);
        if (!name)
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
