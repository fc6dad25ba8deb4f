/* SPDX-License-Identifier: MIT
 *
 * plan.c: the calls that raise one event. A plan is a stack of steps. A step that the gate refuses
 * is replaced by others, which remove the obstacle or raise a weaker event.
 *
 * Invariants
 *   RL1  A plan ends: each step is tried TRIES_MOST times at most, and its substitutes are weaker.
 *   RL2  A directory that the kernel holds keeps its inode through a rename, so that watches and
 *        mounts stay with it. Its entry is moved aside, and is looked up under the new name after.
 *   RL3  The shadow takes an event only after its replay. If a directory could not be reached, it
 *        stays as it was, and a rescan finds the difference.
 *   RL4  Each name whose entry was moved aside is looked up before the plan ends, or else by the
 *        next process. That gives the entry its name back, which getcwd(2) shows.
 *   RL5  A file whose rename cannot be replayed gets a close under its new name, because watchers
 *        take either for the arrival of a whole file.
 *   RL6  A directory whose rename cannot be replayed becomes another inode to the kernel. Else its
 *        watchers would get their old watch again, and go on naming it by the old path.
 */
#include <errno.h>
#include <stdio.h>

#include "core/client/refs.h"
#include "io/fuse/replay/private.h"

#define TRIES_MOST 6u

static bool holds(const struct replay *replay, uint64_t ino)
{
    return ino && agent_knows(replay->mount->agent, ino);
}

static uint64_t nodeid_of(const struct replay *replay, uint64_t ino)
{
    return place_number(replay->mount, &(struct fs_attr){.ino = ino});
}

static void push(struct replay *replay, struct step step)
{
    INVARIANT(replay->plan.count < PLAN_STEPS); /* RL1 */
    replay->plan.steps[replay->plan.count++] = step;
}

static void push_on(struct replay *replay, enum replay_call call, const struct site *site,
                    const struct step *about)
{
    const bool of_contents = call == REPLAY_MODIFY || call == REPLAY_ATTRIB || call == REPLAY_CLOSE;
    push(replay, (struct step){.call = call,
                               .at = *site,
                               .ino = about->ino,
                               .is_dir = about->is_dir,
                               .on_ghost = of_contents && !holds(replay, about->ino)});
}

static void push_weaker(struct replay *replay, const struct site *site, const struct step *about)
{
    push_on(replay, about->is_dir ? REPLAY_ATTRIB : REPLAY_MODIFY, site, about);
}

/* RL4. False: the plan has a FIND for it already. */
static bool note_vacated(struct replay *replay, const struct site *site)
{
    struct site *vacated = replay->memory->vacated;
    for (uint32_t i = 0; i < 2; i++)
        if (vacated[i].dir == site->dir && strcmp(vacated[i].name, site->name) == 0)
            return false;
    INVARIANT(!vacated[1].dir); /* an event has two names at most */
    vacated[vacated[0].dir != 0] = *site;
    return true;
}

void plan_restore(struct replay *replay)
{
    for (uint32_t i = 0; i < 2; i++)
        if (replay->memory->vacated[i].dir)
            push_on(replay, REPLAY_FIND, &replay->memory->vacated[i], &(struct step){0});
}

/* Runs `step` while the entry of a directory is away from `home`. */
static void push_aside(struct replay *replay, struct step step, const struct site *home,
                       uint64_t ino)
{
    const struct step directory = {.ino = ino, .is_dir = true};
    const struct site site = *home;
    struct plan *plan = &replay->plan;
    if (note_vacated(replay, &site)) { /* it comes last, after any substitutes of other steps */
        push_on(replay, REPLAY_FIND, &site, &directory);
        const struct step find = plan->steps[plan->count - 1];
        memmove(plan->steps + 1, plan->steps, sizeof find * (plan->count - 1));
        plan->steps[0] = find;
    }
    push(replay, step);
    push_on(replay, REPLAY_ASIDE, &site, &directory);
}

/* RL5, RL6 */
static void push_in_halves(struct replay *replay, const struct step *rename)
{
    if (rename->nodeid && rename->nodeid == nodeid_of(replay, rename->ino))
        place_forsake(replay->mount, rename->ino);
    if (rename->at.dir && !rename->is_dir)
        push_on(replay, REPLAY_CLOSE, &rename->at, rename);
    if (rename->at.dir)
        push_on(replay, REPLAY_CREATE, &rename->at, rename);
    if (rename->from.dir)
        push_on(replay, REPLAY_REMOVE, &rename->from, rename);
}

/* RL2. A directory that the kernel has found in another parent is another inode to it (places.c),
 * so its watchers have to start anew. */
static void push_rename(struct replay *replay, struct step step)
{
    const struct ref_note *note = step.is_dir ? agent_note(replay->mount->agent, step.ino) : NULL;
    if (!holds(replay, step.from.dir))
        step.from.dir = 0;
    if (!holds(replay, step.at.dir))
        step.at.dir = 0;
    if (!step.at.dir && !step.from.dir)
        return;
    if (!note || !step.at.dir || !step.from.dir) {
        push(replay, step);
    } else if (place_inode(note->place) == step.from.dir) {
        step.nodeid = nodeid_of(replay, step.ino);
        push_aside(replay, step, &step.at, step.ino);
    } else {
        push_in_halves(replay, &step);
    }
}

/* A program can find the directory in its new parent until its entry has been moved aside. */
static void review_rename(struct replay *replay)
{
    struct plan *plan = &replay->plan;
    INVARIANT(plan->count > 0);
    const struct step next = plan->steps[plan->count - 1];
    if (!next.nodeid || next.nodeid == nodeid_of(replay, next.ino))
        return;
    plan->count--;
    push_in_halves(replay, &next);
}

/* --- beginning and end --- */

static struct site site_of(const struct event_place *place, uint64_t ino)
{
    struct site site = {.dir = place->path.len ? place->dir : ino};
    const uint8_t *slash = place->path.len ? memrchr(place->path.data, '/', place->path.len) : NULL;
    const size_t start = slash ? (size_t)(slash + 1 - place->path.data) : 0;
    INVARIANT(place->path.len - start <= FS_NAME_MAX);
    if (place->path.len)
        memcpy(site.name, place->path.data + start, place->path.len - start);
    return site;
}

static struct step step_of(const struct event *event)
{
    static const enum replay_call calls[EVENT_KINDS] = {
        [EVENT_CREATE] = REPLAY_CREATE,  [EVENT_MODIFY] = REPLAY_MODIFY,
        [EVENT_ATTRIB] = REPLAY_ATTRIB,  [EVENT_CLOSE] = REPLAY_CLOSE,
        [EVENT_RENAME] = REPLAY_RENAME,  [EVENT_REMOVE] = REPLAY_REMOVE,
        [EVENT_MOVE_IN] = REPLAY_RENAME, [EVENT_MOVE_OUT] = REPLAY_RENAME,
        [EVENT_RESCAN] = REPLAY_MODIFY};
    struct step step = {.call = calls[event->kind], .ino = event->ino, .is_dir = event->is_dir};
    *(event->kind == EVENT_MOVE_OUT ? &step.from : &step.at) = site_of(&event->at, event->ino);
    if (event->kind == EVENT_RENAME)
        step.from = site_of(&event->from, event->ino);
    return step;
}

void replay_plan(struct replay *replay, const struct event *event)
{
    struct plan *plan = &replay->plan;
    const struct step step = step_of(event);
    INVARIANT(!plan->active && !plan->count);
    plan->change = step;
    plan->time_ns = event->time_ns;
    plan->active = true;
    plan->missed = plan->disturbed = false;
    if (event->own || (!step.at.name[0] && !step.from.dir && step.call != REPLAY_ATTRIB))
        return; /* the kernel has raised it, or the mount's top directory is gone */
    if (holds(replay, event->unlinked))
        push(replay, (struct step){.call = REPLAY_DROP, .ino = event->unlinked});
    if (step.call == REPLAY_RENAME)
        push_rename(replay, step);
    else if (holds(replay, step.at.dir) ||
             (holds(replay, step.ino) && step.call != REPLAY_CREATE && step.call != REPLAY_REMOVE))
        push_on(replay, step.call, &step.at, &step);
}

static void unshow(struct replay *replay, const struct site *site, uint64_t ino)
{
    struct shadow_name *name =
        site->name[0] ? shadow_find(replay->shadow, site->dir, bytes_from(site->name)) : NULL;
    if (name && name->shown == ino)
        shadow_show(replay->shadow, name, 0, false);
}

/* RL3 */
static void finish(struct replay *replay)
{
    struct plan *plan = &replay->plan;
    const struct step *change = &plan->change;
    plan->active = false;
    replay->aside = (struct aside){0};
    if (plan->missed) {
        if (plan->time_ns && change->at.dir)
            rescan_want(replay, change->at.dir, plan->time_ns);
        if (plan->time_ns && change->from.dir)
            rescan_want(replay, change->from.dir, plan->time_ns);
        return;
    }
    const struct shadow_name *old =
        change->is_dir ? shadow_of_directory(replay->shadow, change->ino) : NULL;
    const bool was_shown = old != NULL;
    const uint32_t generation = old ? old->generation : 0;
    unshow(replay, change->call == REPLAY_REMOVE ? &change->at : &change->from, change->ino);
    if ((change->call != REPLAY_CREATE && change->call != REPLAY_RENAME) || !change->at.dir ||
        !(was_shown || holds(replay, change->at.dir)))
        return;
    struct shadow_name *name =
        shadow_add(replay->shadow, change->at.dir, bytes_from(change->at.name));
    if (was_shown)
        name->generation = generation;
    name->shown_ns = 0;
    shadow_show(replay->shadow, name, change->ino, change->is_dir);
    if (change->is_dir)
        arrivals_note(replay, plan);
}

/* --- steps --- */

static void describe_place(struct replay *replay, const struct site *site, struct replay_place *out)
{
    const struct mount *mount = replay->mount;
    struct text path = {0};
    out->ino = site->dir;
    if (!site->dir)
        return;
    const struct shadow_name *own = shadow_of_directory(replay->shadow, site->dir);
    const bool has_handle = own && holds(replay, site->dir) && !mount->options.judged;
    out->nodeid = has_handle ? nodeid_of(replay, site->dir) : 0;
    out->generation = own ? own->generation : 0;
    out->has_path =
        shadow_path(replay->shadow, mount->top, site->dir, &path) && path.len < sizeof out->path;
    snprintf(out->path, sizeof out->path, "%s", text_string(&path));
    memcpy(out->name, site->name, sizeof out->name);
    text_free(&path);
}

bool plan_job(struct replay *replay, struct replay_job *job)
{
    struct plan *plan = &replay->plan;
    if (!plan->count) {
        replay->memory->vacated[0].dir = replay->memory->vacated[1].dir = 0;
        if (plan->active)
            finish(replay);
        return false;
    }
    const struct step *step = &plan->steps[plan->count - 1];
    const bool names_inode = step->call == REPLAY_ASIDE || step->call == REPLAY_DROP;
    *job = (struct replay_job){
        .call = step->call, .is_dir = step->is_dir, .ino = step->on_ghost ? 0 : step->ino};
    gate_secret(replay, names_inode ? step->ino : 0, job->secret);
    describe_place(replay, &step->at, &job->at);
    describe_place(replay, &step->from, &job->from);
    replay->sitting = (struct sitting){.step = step};
    return true;
}

/* The name that a step takes away, or works on. */
static const struct site *subject_of(const struct step *step)
{
    return step->from.dir ? &step->from : &step->at;
}

/* RG4 of gate.c has kept a name from being replayed. */
static void go_around(struct replay *replay, struct step step, const struct fs_attr *blocker)
{
    const struct step other = {.ino = blocker->ino, .is_dir = S_ISDIR(blocker->mode)};
    const bool at_target = step.at.dir && gate_is_cached(replay, &step.at, blocker->ino);
    if (step.call != REPLAY_CREATE && step.call != REPLAY_REMOVE && step.call != REPLAY_RENAME) {
        /* A program has just found the file. Else the name has another, whose own events follow. */
        if (step.on_ghost && blocker->ino == step.ino && step.tries < TRIES_MOST) {
            step.on_ghost = false;
            push(replay, step);
        }
        return;
    }
    if (other.is_dir && step.tries < TRIES_MOST)
        push_aside(replay, step, at_target ? &step.at : &step.from, other.ino);
    else if (step.call == REPLAY_RENAME)
        push_in_halves(replay, &step);
    else if (step.call == REPLAY_CREATE)
        push_weaker(replay, &step.at, &other);
    else
        push_on(replay, REPLAY_ATTRIB, &step.at, &other);
}

/* The kernel has answered from its cache, without the gate. */
static void try_again(struct replay *replay, struct step step)
{
    if (step.tries >= TRIES_MOST) {
        if (step.call == REPLAY_RENAME)
            push_in_halves(replay, &step);
        return;
    }
    push(replay, step);
    if (subject_of(&step)->dir && (step.from.dir || step.call != REPLAY_RENAME))
        push_on(replay, REPLAY_EXPIRE, subject_of(&step), &step);
}

static void recover(struct replay *replay, struct step step, int error)
{
    const bool of_contents =
        step.call == REPLAY_MODIFY || step.call == REPLAY_ATTRIB || step.call == REPLAY_CLOSE;
    const bool outdated = error == ENOENT || error == ESTALE || error == EALREADY ||
                          error == EISDIR || error == ENOTDIR || error == EBUSY;
    if (of_contents && !step.on_ghost && outdated && step.at.name[0]) {
        step.on_ghost = true;
        push(replay, step);
    } else if (outdated && subject_of(&step)->name[0]) {
        try_again(replay, step);
    } else if (error == EACCES || error == EPERM) { /* of a mount that is not root's */
        if (step.call != REPLAY_ATTRIB)
            push_on(replay, REPLAY_ATTRIB, &(struct site){.dir = subject_of(&step)->dir},
                    &(struct step){.ino = subject_of(&step)->dir, .is_dir = true});
    } else if (error == EROFS || error == ENOSYS) {
        replay_complain(replay, error);
    } else if (error != EXDEV && error != EWOULDBLOCK && error != ETXTBSY) {
        replay->plan.missed = true;
    }
}

/* RL3. A rescan has found a directory in its new place, and its old parent may no longer exist. */
static bool has_vanished_source(const struct plan *plan, const struct step *step)
{
    return !plan->time_ns && plan->change.call == REPLAY_RENAME && step->call == REPLAY_REMOVE;
}

void plan_result(struct replay *replay, const struct replay_result *result)
{
    struct plan *plan = &replay->plan;
    INVARIANT(plan->count > 0 && replay->sitting.step == &plan->steps[plan->count - 1]);
    struct step step = plan->steps[--plan->count];
    const struct fs_attr blocker = replay->sitting.blocker;
    replay->sitting = (struct sitting){0};
    step.tries++;
    if (step.call == REPLAY_EXPIRE && blocker.ino) { /* the step that it prepares */
        step = plan->steps[--plan->count];
        go_around(replay, step, &blocker);
    } else if (step.call == REPLAY_ASIDE) {
        review_rename(replay);
    } else if (!result->error || step.call == REPLAY_GREET || step.call >= REPLAY_EXPIRE) {
        return; /* if a preparation has failed, the next step shows it */
    } else if (result->unreached && step.call == REPLAY_RENAME && step.at.dir && step.from.dir) {
        push_in_halves(replay, &step);
    } else if (result->unreached) {
        plan->missed |= !has_vanished_source(plan, &step);
    } else if (blocker.ino) {
        go_around(replay, step, &blocker);
    } else {
        recover(replay, step, result->error);
    }
}
