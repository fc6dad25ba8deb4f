/* SPDX-License-Identifier: MIT
 *
 * watches.c: the change feed for programs: PACTFS_WATCH and PACTFS_EVENTS.
 *
 * Invariants
 *   LW1  A watch has at most one call that waits: its WATCH until the primary has answered, and
 *        then an EVENTS.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/session/watcher.h"
#include "core/contract/traits.h"
#include "core/fs/perm.h"
#include "lib/job.h"

#define BEGIN_MS   30000u
#define TIMEOUT_MS UINT64_C(86400000000) /* a longer one is cut to this */

STATIC_ASSERT(PACTFS_PATH_MAX == EVENT_PATH_MAX + 1, "a path fits");

struct watch {
    struct pactfs *volume;
    struct pactfs_file *file;
    struct watcher *watcher;
    struct job *waiting; /* or NULL */
    struct env_timer timeout;
};

static void start_waiting(struct watch *watch, struct job *job, uint64_t ms)
{
    struct env *env = watch->volume->connection.env;
    INVARIANT(!watch->waiting); /* LW1 */
    watch->waiting = job;
    env->ops->timer_start(env, &watch->timeout, (ms < TIMEOUT_MS ? ms : TIMEOUT_MS) * 1000000);
}

static void end_waiting(struct watch *watch, int64_t result)
{
    struct env *env = watch->volume->connection.env;
    struct job *job = watch->waiting;
    watch->waiting = NULL;
    env->ops->timer_stop(env, &watch->timeout);
    if (job && job->call->op == PACTFS_WATCH && result < 0)
        file_free(watch->file);
    else if (job && job->call->op == PACTFS_WATCH)
        job->call->file = watch->file;
    if (job)
        job_finish(job, result);
}

void watch_free(struct watch *watch)
{
    if (!watch)
        return;
    end_waiting(watch, -ECANCELED);
    watcher_free(watch->watcher);
    free(watch);
}

/* --- events --- */

static void copy_path(char out[PACTFS_PATH_MAX], struct bytes path)
{
    if (path.len)
        memcpy(out, path.data, path.len);
    out[path.len] = 0;
}

static int64_t take_events(struct watch *watch, const struct pactfs_call *call)
{
    static const enum pactfs_change kinds[EVENT_KINDS] = {
        [EVENT_CREATE] = PACTFS_CREATED,   [EVENT_MODIFY] = PACTFS_MODIFIED,
        [EVENT_ATTRIB] = PACTFS_ATTRIB,    [EVENT_CLOSE] = PACTFS_CLOSED,
        [EVENT_RENAME] = PACTFS_RENAMED,   [EVENT_REMOVE] = PACTFS_REMOVED,
        [EVENT_MOVE_IN] = PACTFS_MOVED_IN, [EVENT_MOVE_OUT] = PACTFS_MOVED_OUT,
        [EVENT_RESCAN] = PACTFS_RESCAN};
    struct pactfs_event *out = call->buf;
    struct event event;
    size_t count = 0;
    for (; count < call->size / sizeof *out && watcher_next(watch->watcher, &event); count++) {
        out[count].change = kinds[event.kind];
        out[count].directory = event.is_dir;
        out[count].ino = event.ino;
        out[count].ns = event.time_ns;
        copy_path(out[count].path, event.at.path);
        copy_path(out[count].from, event.from.path);
    }
    const enum err state = watcher_state(watch->watcher);
    return count || state == OK ? (int64_t)count : job_number(state);
}

static void ready(void *ctx)
{
    struct watch *watch = ctx;
    const enum err state = watcher_state(watch->watcher);
    if (!watch->waiting)
        return;
    if (watch->waiting->call->op == PACTFS_WATCH)
        end_waiting(watch, state == OK ? 0 : job_number(state));
    else
        end_waiting(watch, take_events(watch, watch->waiting->call));
}

static void timed_out(struct env_timer *timer)
{
    struct watch *watch = OWNER(timer, struct watch, timeout);
    const enum err refusal = connection_refusal(&watch->volume->connection, NULL);
    if (watch->waiting->call->op == PACTFS_WATCH)
        end_waiting(watch, -ETIMEDOUT);
    else
        end_waiting(watch, refusal == OK ? 0 : job_number(refusal));
}

static void ask_for_events(struct job *job)
{
    const struct pactfs_call *call = job->call;
    struct watch *watch = call->file ? call->file->watch : NULL;
    int64_t result = !watch                                     ? -EBADF
                     : call->size < sizeof(struct pactfs_event) ? -EINVAL
                     : watch->waiting                           ? -EBUSY
                                                                : take_events(watch, call);
    if (result == 0 && call->offset)
        start_waiting(watch, job, call->offset);
    else
        job_finish(job, result);
}

/* --- beginning --- */

static void permitted(struct job *job)
{
    struct pactfs *volume = job->volume;
    if (job->request.err != OK) {
        job_report(job);
        return;
    }
    struct watch *watch = zalloc(sizeof *watch);
    *watch = (struct watch){
        .volume = volume, .file = file_new(volume, job->ino), .timeout.fire = timed_out};
    watch->file->watch = watch;
    start_waiting(watch, job, BEGIN_MS);
    watch->watcher =
        watcher_new(volume->connection.stack.remote,
                    &(struct watcher_options){
                        .dir = job->ino, .cred = volume->cred, .ready = ready, .ctx = watch});
}

/* A restricted machine may watch a directory above its grants, which it cannot list. */
static void walked(struct job *job)
{
    if (!job->ino || !S_ISDIR(job->attr.mode)) {
        job_finish(job, job->ino ? -ENOTDIR : -ENOENT);
        return;
    }
    job_op(job, FS_ACCESS, job->ino)->mask =
        job->volume->connection.restricted ? PERM_X : PERM_R | PERM_X;
    job_ask(job, permitted);
}

void watch_begin(struct job *job)
{
    const struct connection *connection = &job->volume->connection;
    job->follows = true;
    if (job->call->txn)
        job_finish(job, -EINVAL);
    else if (job->call->op == PACTFS_EVENTS)
        ask_for_events(job);
    else if (connection->guest ||
             contract_offers(&connection->contract, FEATURE_WATCH, "", NULL) != OK)
        job_finish(job, -EOPNOTSUPP);
    else
        job_walk(job, job->call->path, walked);
}
