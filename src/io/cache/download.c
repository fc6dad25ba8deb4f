/* SPDX-License-Identifier: MIT
 *
 * download.c: open files are downloaded whole, in the background: FC3 of file_cache.h.
 *
 * Invariants
 *   DL1  A download begins when the file has been open for DELAY_NS, so `file *` fetches only what
 *        it reads.
 *   DL2  One file is downloaded at a time, with LANES pieces in flight. That fills the link, and a
 *        program's own read waits for little.
 *   DL3  The open files that are downloaded fit into the cache together, so none evicts another.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "io/cache/private.h"

#define DELAY_NS UINT64_C(250000000)
#define LANES    2u

struct open_file {
    TAILQ_ENTRY(open_file) link;
    uint64_t file, ino, opened_ns;
    struct fs_cred cred;
    uint64_t cost; /* of its download, once that has begun */
};

struct lane {
    struct reading reading;
    bool busy;
};

struct downloads {
    struct file_cache *cache;
    TAILQ_HEAD(open_list, open_file) files; /* in the order of opening */
    struct open_file *pending;              /* the first whose turn has not come */
    struct open_file *current;              /* NULL: none, or it was closed */
    uint64_t cost;                          /* of all files */
    struct env_timer timer;
    struct request lookup;
    struct file_version *version; /* of the download under way */
    uint64_t at;
    struct lane lanes[LANES];
    bool asking, failed, going, again;
};

static void go_on(struct downloads *d);

static uint64_t mono_ns(const struct downloads *d)
{
    return d->cache->options.env->ops->mono_ns(d->cache->options.env);
}

static void lane_done(struct reading *reading, bool ok)
{
    struct downloads *d = reading->cache->downloads;
    OWNER(reading, struct lane, reading)->busy = false;
    d->failed |= !ok;
    go_on(d);
}

static void start_lane(struct downloads *d, struct lane *lane)
{
    lane->busy = true;
    lane->reading = (struct reading){.cache = d->cache,
                                     .version = d->version,
                                     .source = {.cred = d->current->cred},
                                     .goal = READING_PIECE,
                                     .range = {d->at, d->at + 1},
                                     .done = lane_done};
    d->at += PIECE_SIZE;
    reading_start(&lane->reading);
}

/* False: the download has ended. */
static bool fill_lanes(struct downloads *d)
{
    bool busy = false;
    for (uint32_t i = 0; i < LANES; i++) {
        if (!d->lanes[i].busy && d->current && !d->failed && d->at < d->version->attr.size) {
            start_lane(d, &d->lanes[i]);
            busy = true;
        }
        busy |= d->lanes[i].busy;
    }
    return busy;
}

static void end_download(struct downloads *d)
{
    d->version->downloaded = !d->failed && d->at >= d->version->attr.size;
    file_version_put(d->version);
    d->version = NULL;
    d->current = NULL;
}

static void looked_up(struct request *lookup)
{
    struct downloads *d = OWNER(lookup, struct downloads, lookup);
    const struct fs_attr *attr = &lookup->result.attr;
    cache_answered(d->cache);
    d->asking = false;
    if (d->current && lookup->err == OK && cache_covers(d->cache, attr) &&
        cache_has_room(d->cache, d->cost + disk_cost(attr->size))) { /* DL3 */
        d->current->cost = disk_cost(attr->size);
        d->cost += d->current->cost;
        d->version = file_version_get(d->cache, attr);
        d->at = d->version->downloaded ? attr->size : 0;
        d->failed = false;
    }
    go_on(d);
}

/* DL1 */
static void begin_next(struct downloads *d)
{
    struct env *env = d->cache->options.env;
    struct open_file *file = d->pending;
    uint64_t open_ns = mono_ns(d) - file->opened_ns;
    if (open_ns < DELAY_NS) {
        env->ops->timer_start(env, &d->timer, DELAY_NS - open_ns);
        return;
    }
    d->current = file;
    d->pending = TAILQ_NEXT(file, link);
    d->asking = true;
    const struct fs_op op = {.code = FS_GETATTR, .ino = file->ino, .cred = file->cred};
    cache_ask(d->cache, &d->lookup, &op, NULL, looked_up);
}

/* A step that ends at once asks for another round, in place of recursing. */
static void go_on(struct downloads *d)
{
    d->again = true;
    if (d->going)
        return;
    d->going = true;
    while (d->again) {
        d->again = false;
        if (d->version && !fill_lanes(d))
            end_download(d);
        if (!d->version && !d->asking && d->pending)
            begin_next(d);
    }
    d->going = false;
}

static void fire(struct env_timer *timer)
{
    go_on(OWNER(timer, struct downloads, timer));
}

void file_cache_opened(struct file_cache *cache, uint64_t file, uint64_t ino, struct fs_cred cred)
{
    struct downloads *d = cache->downloads;
    if (!cache->options.whole_files)
        return;
    struct open_file *opened = zalloc(sizeof *opened);
    *opened = (struct open_file){
        .file = file, .ino = ino, .opened_ns = mono_ns(d), .cred = cred_copy(&cred)};
    TAILQ_INSERT_TAIL(&d->files, opened, link);
    if (d->pending)
        return;
    d->pending = opened;
    go_on(d);
}

static void forget(struct downloads *d, struct open_file *file)
{
    if (d->pending == file)
        d->pending = TAILQ_NEXT(file, link);
    if (d->current == file)
        d->current = NULL;
    d->cost -= file->cost;
    TAILQ_REMOVE(&d->files, file, link);
    free(file);
}

void file_cache_closed(struct file_cache *cache, uint64_t file)
{
    struct open_file *opened = TAILQ_LAST(&cache->downloads->files, open_list);
    while (opened && opened->file != file)
        opened = TAILQ_PREV(opened, open_list, link);
    if (opened)
        forget(cache->downloads, opened);
}

void downloads_new(struct file_cache *cache)
{
    struct downloads *d = cache->downloads = zalloc(sizeof *d);
    d->cache = cache;
    d->timer.fire = fire;
    TAILQ_INIT(&d->files);
}

void downloads_stop(struct file_cache *cache)
{
    struct downloads *d = cache->downloads;
    for (struct open_file *file = TAILQ_FIRST(&d->files), *next; file; file = next) {
        next = TAILQ_NEXT(file, link);
        forget(d, file);
    }
    cache->options.env->ops->timer_stop(cache->options.env, &d->timer);
}

void downloads_free(struct file_cache *cache)
{
    struct downloads *d = cache->downloads;
    INVARIANT(TAILQ_EMPTY(&d->files) && !d->version && !d->asking);
    request_free(&d->lookup);
    free(d);
}
