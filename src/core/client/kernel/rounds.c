/* SPDX-License-Identifier: MIT
 *
 * rounds.c: see rounds.h.
 *
 * Before each cached read(2) the kernel checks the file's attributes, and sends a GETATTR if a
 * recall has dropped them. It ignores a reply if it has been notified, or has accepted another
 * reply, since it asked; the reader then goes on with the pages and the size that are there. So
 * both must be right before the reader gets its reply. A round sees to that:
 *
 *   1  fetch  the file's attributes: the target
 *   2  drop   the pages, unless they are of the target's version; earlier replies become void
 *   3  size   the notifier's LOOKUP gives the kernel the target's size, which is then checked
 *
 * Invariants
 *   RO1  A target is at least as new as the results of the calls that were noted before it was
 *        fetched. Only noted calls, and those that the file's state covers, are released.
 *   RO2  A reader is released only after step 3, or with an error.
 *   RO3  Other calls are released after step 2: a larger size must not expose the zeros at the end
 *        of an old page. They may hold locks that steps 2 and 3 need, so they wait BOUND_NS at
 *        most. Then only a read that overlaps the change can see zeros.
 *   RO4  A held reply has no timeout: its promise may have run out meanwhile.
 *   RO5  While a call is held, a round runs.
 *   RO6  The kernel takes no size while an own change may alter it. Where such changes are not held
 *        (pages.c, PG6), a writer that never pauses would starve step 3. So RO2 ends after
 *        OVERTAKEN_MOST of them: the readers get the size that those changes have left.
 */
#include "core/client/kernel/rounds.h"

#include "core/fs/version.h"

#define BOUND_NS       UINT64_C(100000000)
#define PAUSE_NS       UINT64_C(1000000)
#define OVERTAKEN_MOST 16u
#define PROMPT_TRIES   3u
#define RESTARTS_MOST  3u /* of a notifier that is killed, in one round */

static void fetch(struct cached_file *file);

static const struct fs_attr *target_of(const struct cached_file *file)
{
    return &file->request.result.attr;
}

bool round_covers(const struct cached_file *file, int64_t version, bool reader)
{
    return version != NO_VERSION && file->version == version && (file->sized || !reader);
}

static struct cached_file *round_of(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, job);
    INVARIANT(file->phase == ROUND_SIZING);
    return file;
}

static const struct fs_attr *job_target(struct kernel_job *job)
{
    return target_of(round_of(job));
}

/* --- held calls --- */

static struct kernel_call *take_all(struct kernel_call **list)
{
    struct kernel_call *calls = *list;
    *list = NULL;
    return calls;
}

void held_note(struct held *held)
{
    for (struct kernel_call *call; (call = held->waiting);) {
        held->waiting = call->next;
        call->next = held->noted;
        held->noted = call;
    }
}

/* `newer`: attributes that are at least as new as the results, or NULL. */
static void release(struct kernel_call *calls, const struct fs_attr *newer, enum err err)
{
    for (struct kernel_call *call; (call = calls);) {
        struct request *request = call->request;
        calls = call->next;
        /* The kernel accepts the replies to these two whenever they come. */
        if (newer && (request->op.code == FS_SETATTR || request->op.code == FS_LINK))
            request->result.attr = *newer;
        if (err != OK)
            request->err = err;
        request->keep_ns = 0; /* RO4 */
        call->cache->ops->resume(call);
    }
}

static void release_others(struct cached_file *file)
{
    struct env *env = file->cache->env;
    env->ops->timer_stop(env, &file->bound);
    held_note(&file->others);
    release(take_all(&file->others.noted), NULL, OK);
}

static void take_truncations(struct kernel_call **list, uint64_t size, struct kernel_call **taken)
{
    for (struct kernel_call *call; (call = *list);) {
        const struct request *request = call->request;
        if (request->op.code != FS_SETATTR || !(request->op.set & FS_SET_SIZE) ||
            request->result.attr.size >= size) {
            list = &call->next;
            continue;
        }
        *list = call->next;
        call->next = *taken;
        *taken = call;
    }
}

void round_release_truncations(struct cached_file *file, uint64_t size)
{
    struct kernel_call *taken = NULL;
    take_truncations(&file->others.waiting, size, &taken);
    take_truncations(&file->others.noted, size, &taken);
    release(taken, NULL, OK);
}

static void bound_passed(struct env_timer *timer)
{
    struct cached_file *file = OWNER(timer, struct cached_file, bound);
    INVARIANT(file->phase != ROUND_NONE); /* RO5 */
    release_others(file);                 /* RO3 */
}

void round_hold(struct cached_file *file, struct kernel_call *call)
{
    struct env *env = file->cache->env;
    struct held *held = call->cached ? &file->readers : &file->others;
    if (!call->cached && !held->waiting && !held->noted) {
        file->bound.fire = bound_passed;
        env->ops->timer_start(env, &file->bound, BOUND_NS);
    }
    call->next = held->waiting;
    held->waiting = call;
    round_begin(file);
}

/* --- the end of a round --- */

static void pause_over(struct env_timer *timer)
{
    struct cached_file *file = OWNER(timer, struct cached_file, pause);
    struct env *env = file->cache->env;
    INVARIANT(file->phase == ROUND_PAUSED);
    env->ops->timer_stop(env, timer);
    fetch(file);
}

/* From a timer, so that rounds that end at once do not nest. */
static void again(struct cached_file *file, uint64_t after_ns)
{
    struct env *env = file->cache->env;
    file->phase = ROUND_PAUSED;
    file->pause.fire = pause_over;
    env->ops->timer_start(env, &file->pause, after_ns);
}

/* Replies can lead to further calls at once; these wait, since the round has not ended. */
static void finish(struct cached_file *file, enum err err)
{
    struct kernel_cache *cache = file->cache;
    INVARIANT(file->phase != ROUND_NONE && (err != OK || file->sized || !file->readers.noted));
    if (err != OK)
        release_others(file);
    release(take_all(&file->readers.noted), NULL, err); /* RO2 */
    INVARIANT(file->others.noted == NULL);
    file->tries = file->overtaken = 0;
    if (file->readers.waiting || file->others.waiting) {
        again(file, 0); /* RO5 */
        return;
    }
    cache->env->ops->timer_stop(cache->env, &file->bound);
    file->phase = ROUND_NONE;
    file->idle(file);
    cache->cached.running--;
    cache->ops->busy(cache, false);
}

static void notifier_failed(struct cached_file *file, enum kernel_outcome outcome)
{
    struct kernel_cache *cache = file->cache;
    INVARIANT(outcome != KERNEL_DONE);
    if (outcome == KERNEL_INTERRUPTED && file->tries++ < RESTARTS_MOST) {
        again(file, PAUSE_NS);
        return;
    }
    if (!cache->severed && !cache->broken) {
        cache->ops->broken(cache);
        cache->broken = true;
    }
    finish(file, ERR_STALE);
}

static void notify(struct cached_file *file, enum kernel_task task,
                   void (*done)(struct kernel_job *job))
{
    file->phase = task == KERNEL_DROP ? ROUND_DROPPING : ROUND_SIZING;
    file->job =
        (struct kernel_job){.task = task, .ino = file->ino, .target = job_target, .done = done};
    if (!file->cache->ops->start_job(file->cache, &file->job))
        notifier_failed(file, KERNEL_FAILED);
}

/* --- its steps, from the last to the first --- */

/* A recall or a change of this mount can make the kernel ignore the notifier's reply, too. */
static void sized(struct kernel_job *job)
{
    struct cached_file *file = round_of(job);
    if (job->outcome != KERNEL_DONE) {
        notifier_failed(file, job->outcome);
    } else if (job->looked && job->size == target_of(file)->size) {
        INVARIANT(file->version == fs_version_tag(target_of(file)));
        file->sized = true;
        finish(file, OK);
    } else if (file->overtaken >= OVERTAKEN_MOST) {
        INVARIANT(!file->cache->options.direct);
        release(take_all(&file->readers.noted), NULL, OK); /* RO6 */
        finish(file, OK);
    } else {
        again(file, file->tries++ < PROMPT_TRIES ? 0 : PAUSE_NS);
    }
}

/* A writer that is alone with idle descriptors is spared step 3. */
static void size(struct cached_file *file)
{
    INVARIANT(file->version == fs_version_tag(target_of(file)));
    const bool for_others = file->others.noted != NULL;
    release(take_all(&file->others.noted), target_of(file), OK); /* RO3 */
    file->sized = file->sized || KERNEL_MUTANT(round_without_size);
    if (file->sized || (for_others && !file->readers.noted && !file->cache->all_open))
        finish(file, OK);
    else
        notify(file, KERNEL_LOOK, sized);
}

static void dropped(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, job);
    INVARIANT(file->phase == ROUND_DROPPING);
    if (job->outcome != KERNEL_DONE) {
        notifier_failed(file, job->outcome);
        return;
    }
    file->version = fs_version_tag(target_of(file));
    file->sized = false;
    size(file);
}

static void fetched(struct request *request)
{
    struct cached_file *file = OWNER(request, struct cached_file, request);
    INVARIANT(file->phase == ROUND_FETCHING);
    if (request->err != OK)
        finish(file, request->err);
    else if (file->version == fs_version_tag(target_of(file)))
        size(file);
    else
        notify(file, KERNEL_DROP, dropped);
}

static void fetch(struct cached_file *file)
{
    held_note(&file->readers); /* RO1 */
    held_note(&file->others);
    file->phase = ROUND_FETCHING;
    if (file->cache->severed) {
        finish(file, ERR_STALE);
        return;
    }
    fetch_attributes(file->cache, &file->request, file->ino, fetched);
}

void round_begin(struct cached_file *file)
{
    if (file->phase != ROUND_NONE)
        return;
    INVARIANT(file->readers.noted == NULL && file->others.noted == NULL);
    file->cache->cached.running++;
    file->cache->ops->busy(file->cache, true);
    fetch(file);
}
