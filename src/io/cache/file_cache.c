/* SPDX-License-Identifier: MIT
 *
 * file_cache.c: see file_cache.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/fs/version.h"
#include "core/txn/repeatable.h"
#include "io/cache/private.h"

#define TRIM_NS       UINT64_C(2000000000) /* between two looks at the disk */
#define DRAIN_NS      UINT64_C(2000000)
#define QUICK_NS      UINT64_C(2000000000) /* FC6 */
#define QUICK_CHANGES 3u

STATIC_ASSERT(PIECE_SIZE == FS_IO_MAX, "one read fetches a piece");

/* A call of `execute` that has not returned. A request that ends meanwhile ends by its result. */
struct call_frame {
    struct call_frame *outer;
    const struct request *request;
    bool answered;
};

/* --- for all parts --- */

void cache_answer(struct file_cache *cache, struct request *request)
{
    for (struct call_frame *frame = cache->frames; frame; frame = frame->outer)
        if (frame->request == request && !frame->answered) {
            frame->answered = true;
            return;
        }
    request->done(request);
}

void cache_ask(struct file_cache *cache, struct request *request, const struct fs_op *op,
               uint8_t *into, void (*done)(struct request *request))
{
    struct executor *inner = cache->options.inner;
    request_end(request);
    request_begin(request);
    request->op = *op;
    request->into = into;
    request->done = done;
    cache->status.in_flight++;
    if (inner->ops->execute(inner, request))
        done(request);
}

void cache_answered(struct file_cache *cache)
{
    INVARIANT(cache->status.in_flight > 0);
    cache->status.in_flight--;
}

void cache_submit(struct file_cache *cache, struct env_job *job, void (*run)(struct env_job *job),
                  void (*done)(struct env_job *job))
{
    *job = (struct env_job){.run = run, .done = done};
    cache->jobs++;
    cache->options.env->ops->submit(cache->options.env, job);
}

void cache_job_done(struct file_cache *cache)
{
    INVARIANT(cache->jobs > 0);
    cache->jobs--;
}

void cache_log(const struct file_cache *cache, const char *format, ...)
{
    char line[700];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    cache->options.env->ops->log(cache->options.env, line);
}

struct fs_cred cred_copy(const struct fs_cred *cred)
{
    return (struct fs_cred){.uid = cred->uid,
                            .gid = cred->gid,
                            .checked = cred->checked,
                            .cap_fsetid = cred->cap_fsetid};
}

/* --- the disk's health --- */

static void note_failure(struct file_cache *cache, enum err err)
{
    cache->status.failure = err;
    if (err == OK || err == cache->logged)
        return;
    cache->logged = err;
    cache_log(cache, "the cache in %.400s accepts no more data for now: %s",
              disk_path(cache->options.disk), strerror(err_errno(err)));
}

void cache_note_store(struct file_cache *cache, enum err err)
{
    note_failure(cache, err);
    cache->logged = err;
}

bool cache_covers(const struct file_cache *cache, const struct fs_attr *attr)
{
    return (attr->mode & FS_TYPE) == FS_REG &&
           (!cache->options.sealed_only || (attr->flags & FS_ATTR_SEALED)) &&
           disk_cost(attr->size) <= disk_usage(cache->options.disk).limit;
}

bool cache_has_room(const struct file_cache *cache, uint64_t bytes)
{
    return cache->status.failure == OK && !cache->hung && !cache->drained &&
           bytes <= disk_usage(cache->options.disk).capacity;
}

static void trim(struct env_job *job)
{
    struct file_cache *cache = OWNER(job, struct file_cache, trim);
    cache->trimmed = disk_trim(cache->options.disk, !cache->counted);
}

static void trimmed(struct env_job *job)
{
    struct file_cache *cache = OWNER(job, struct file_cache, trim);
    cache_job_done(cache);
    cache->trimming = false;
    cache->counted = cache->trimmed == OK; /* after a failure the counts are in doubt */
    note_failure(cache, cache->trimmed);
}

static bool is_idle(const struct file_cache *cache)
{
    return !cache->jobs && !cache->status.in_flight && !cache->writings;
}

/* Other programs fill and free the disk, and other mounts change the limit. */
static void tick(struct env_timer *timer)
{
    struct file_cache *cache = OWNER(timer, struct file_cache, timer);
    struct env *env = cache->options.env;
    if (cache->drained && is_idle(cache)) {
        cache->drained(cache->drained_ctx);
        return;
    }
    env->ops->timer_start(env, timer, cache->drained ? DRAIN_NS : TRIM_NS);
    if (!cache->drained)
        reading_tick(cache);
    if (cache->drained || cache->trimming)
        return;
    cache->trimming = true;
    cache_submit(cache, &cache->trim, trim, trimmed);
}

/* --- reads outside of editions' transactions: FC1 --- */

struct plain_read {
    struct request *request;
    struct request lookup;
    struct reading reading;
    uint64_t length;
    uint64_t leased_until; /* on the monotonic clock */
};

static uint64_t mono_ns(const struct file_cache *cache)
{
    return cache->options.env->ops->mono_ns(cache->options.env);
}

/* Where the attributes of a file that cannot change are remembered; NULL: it can. */
static struct frozen_attr *frozen_place(struct file_cache *cache, const struct fs_op *op)
{
    if (!op->txn && !cache->options.frozen)
        return NULL;
    return &cache->frozen[checksum64(&op->ino, sizeof op->ino, op->txn) & (FROZEN_ATTRS - 1)];
}

/* --- FC6 --- */

static struct churn *churn_of(struct file_cache *cache, uint64_t ino)
{
    return &cache->churn[checksum64(&ino, sizeof ino, 0) & (FILES_WATCHED - 1)];
}

static void note_version(struct file_cache *cache, const struct fs_attr *attr)
{
    struct churn *churn = churn_of(cache, attr->ino);
    const uint64_t now = mono_ns(cache);
    if (churn->ino == attr->ino && churn->version == fs_version_tag(attr))
        return;
    const bool quick = churn->ino == attr->ino && now - churn->seen_ns < QUICK_NS;
    *churn =
        (struct churn){attr->ino, fs_version_tag(attr), now, quick ? churn->quick_changes + 1 : 0};
}

static bool keeps_changing(struct file_cache *cache, uint64_t ino)
{
    const struct churn *churn = churn_of(cache, ino);
    return churn->ino == ino && churn->quick_changes >= QUICK_CHANGES &&
           mono_ns(cache) - churn->seen_ns < QUICK_NS;
}

static void passed(struct request *request)
{
    struct file_cache *cache = request_pop(request);
    if (request->err == OK && !request->op.txn)
        note_version(cache, &request->result.attr);
    cache_answer(cache, request);
}

static void pass_on(struct file_cache *cache, struct request *request)
{
    request_push(request, cache, passed);
    if (cache->options.inner->ops->execute(cache->options.inner, request))
        passed(request);
}

static void read_ended(struct reading *reading, bool ok)
{
    struct plain_read *read = OWNER(reading, struct plain_read, reading);
    struct file_cache *cache = reading->cache;
    struct request *request = read->request;
    if (ok) {
        uint64_t now = mono_ns(cache);
        request->err = OK;
        request->result =
            (struct fs_result){.attr = reading->version->attr, .length = read->length};
        request->keep_ns = read->leased_until > now ? read->leased_until - now : 0;
    }
    if (reading->version)
        file_version_put(reading->version);
    request_free(&read->lookup);
    free(read);
    if (ok)
        cache_answer(cache, request);
    else
        pass_on(cache, request); /* FC2 */
}

static void read_version(struct plain_read *read, const struct fs_attr *attr)
{
    struct reading *reading = &read->reading;
    const struct fs_op *op = &read->request->op;
    if (attr->ino != op->ino || !cache_covers(reading->cache, attr)) {
        read_ended(reading, false);
        return;
    }
    uint64_t left = attr->size > op->offset ? attr->size - op->offset : 0;
    read->length = op->length < left ? op->length : left;
    reading->version = file_version_get(reading->cache, attr);
    reading->range = (struct range){op->offset, op->offset + read->length};
    reading_start(reading);
}

static void looked_up(struct request *lookup)
{
    struct plain_read *read = OWNER(lookup, struct plain_read, lookup);
    struct file_cache *cache = read->reading.cache;
    const struct fs_op *op = &read->request->op;
    struct frozen_attr *frozen = frozen_place(cache, op);
    struct fs_attr attr = lookup->result.attr;
    cache_answered(cache);
    if (lookup->err != OK) {
        read_ended(&read->reading, false);
        return;
    }
    if (frozen)
        *frozen = (struct frozen_attr){op->txn, attr};
    else
        note_version(cache, &attr);
    read->leased_until = mono_ns(cache) + lookup->keep_ns;
    read_version(read, &attr);
}

static void read_plain(struct file_cache *cache, struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct frozen_attr *frozen = frozen_place(cache, op);
    struct plain_read *read = zalloc(sizeof *read);
    struct source source = {op->txn, cred_copy(&op->cred), op->handle};
    const struct fs_op lookup = {
        .code = FS_GETATTR, .ino = op->ino, .txn = op->txn, .cred = source.cred};
    read->request = request;
    read->reading = (struct reading){.cache = cache,
                                     .source = source,
                                     .goal = READING_DATA,
                                     .into = request->into,
                                     .done = read_ended};
    if (frozen && frozen->txn == op->txn && frozen->attr.ino == op->ino)
        read_version(read, &frozen->attr);
    else
        cache_ask(cache, &read->lookup, &lookup, NULL, looked_up);
}

/* --- as an executor --- */

/* Without drafts, another transaction than a snapshot's may change what it reads. */
static bool may_be_cached(const struct file_cache *cache, const struct fs_op *op)
{
    return op->code == FS_READ && !op->flags && op->length <= FS_IO_MAX &&
           (cache->options.whole_files || !op->txn || (op->txn & FS_TXN_SNAPSHOT));
}

static bool execute(struct executor *executor, struct request *request)
{
    struct file_cache *cache = OWNER(executor, struct file_cache, executor);
    const struct fs_op *op = &request->op;
    bool probes = op->code == FS_GETATTR && (op->flags & FS_GETATTR_PROBE);
    struct writing *writing = op->txn && !probes ? writing_find(cache, op->txn) : NULL;
    if (!writing && !may_be_cached(cache, op))
        return executor->inner->ops->execute(executor->inner, request);
    struct call_frame frame = {.outer = cache->frames, .request = request};
    cache->frames = &frame;
    if (writing)
        writing_execute(writing, request);
    else if (!cache->options.whole_files && !op->txn && keeps_changing(cache, op->ino))
        pass_on(cache, request);
    else
        read_plain(cache, request);
    cache->frames = frame.outer;
    return frame.answered;
}

static bool sync_inner(struct executor *executor, struct request *request)
{
    return executor->inner->ops->sync(executor->inner, request);
}

static void cancel(struct executor *executor, struct request *request)
{
    executor->inner->ops->cancel(executor->inner, request);
}

static bool lock_lost(const struct executor *executor, const struct lock *lock)
{
    return executor->inner->ops->lock_lost(executor->inner, lock);
}

static const struct executor_ops ops_without_locks = {
    .execute = execute,
    .sync = sync_inner,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

static const struct executor_ops ops_with_locks = {
    .execute = execute,
    .sync = sync_inner,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
    .cancel = cancel,
    .lock_lost = lock_lost,
};

/* --- life cycle --- */

struct file_cache *file_cache_new(const struct file_cache_options *options)
{
    struct file_cache *cache = zalloc(sizeof *cache);
    struct executor *inner = options->inner;
    cache->executor =
        (struct executor){.ops = inner->ops->cancel ? &ops_with_locks : &ops_without_locks,
                          .inner = inner,
                          .reclaims = inner->reclaims};
    cache->options = *options;
    TAILQ_INIT(&cache->versions);
    downloads_new(cache);
    cache->timer.fire = tick;
    tick(&cache->timer);
    return cache;
}

struct executor *file_cache_executor(struct file_cache *cache)
{
    return &cache->executor;
}

struct file_cache_status file_cache_status(const struct file_cache *cache)
{
    struct file_cache_status status = cache->status;
    if (cache->hung)
        status.failure = ERR_TIMEOUT;
    return status;
}

void file_cache_drain(struct file_cache *cache, void (*done)(void *ctx), void *ctx)
{
    cache->drained = done;
    cache->drained_ctx = ctx;
    downloads_stop(cache);
    cache->options.env->ops->timer_start(cache->options.env, &cache->timer, 0);
}

void file_cache_free(struct file_cache *cache)
{
    INVARIANT(is_idle(cache) && !cache->fetches && !cache->starved);
    cache->options.env->ops->timer_stop(cache->options.env, &cache->timer);
    downloads_free(cache);
    file_version_forget_all(cache);
    free(cache);
}
