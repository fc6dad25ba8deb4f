/* SPDX-License-Identifier: MIT
 *
 * pages.c: files that are read through the page cache (page-cache = on).
 *
 * Pages outlive leases: a recall drops only the attributes (recalls.c), and one GETATTR with an
 * unchanged version revalidates the whole file. A changed version leads to a round (rounds.c).
 *
 * Invariants
 *   PG1  Only a read-only descriptor of a leased file that has rested for REST_NS is
 *        cached. All others use direct I/O.
 *   PG2  While a file has cached descriptors, a reply with its size is held unless the last round
 *        covers its version, and a listing leaves the file out. So attributes that the kernel keeps
 *        agree with its pages.
 *   PG3  Otherwise the inode's note says whether the kernel has been told more than one version.
 *        Then a cached OPEN waits for a round.
 *   PG4  Mappings and splice(2) do not check attributes. For them, files that stay open get a round
 *        in each poll (events.c).
 *   PG5  A read-only mount without cluster locks needs no OPEN. Then PG2 holds for every file that
 *        the kernel knows, and PG1 and PG4 for none.
 *   PG6  Before Linux 6.6 there is no direct I/O, so every descriptor that can read is
 *        cached. Its OPEN does not wait: if the file is not covered, the kernel drops pages and
 *        attributes, and the first read is held. Replies to own changes are not held either, but
 *        get no timeout: they have gone through the pages, and may hold the lock of one.
 *   PG7  With options.forks no descriptor is cached: each stays with its version, and the pages
 *        are the inode's. So such a mount caches nothing where it lacks direct I/O.
 */
#include <stdlib.h>

#include "core/client/kernel/rounds.h"
#include "core/fs/version.h"

#define NS_PER_MS 1000000

struct entry {
    uint64_t ino;
    struct cached_file *file;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct entry)};

/* --- files --- */

static struct cached_file *find(const struct kernel_cache *cache, uint64_t ino)
{
    const struct entry *entry = hash_find(&cache->cached.files, shape, &ino);
    return entry ? entry->file : NULL;
}

static struct cached_file *file_at(const struct kernel_cache *cache, uint32_t index)
{
    INVARIANT(index < cache->cached.files.count);
    return ((const struct entry *)cache->cached.files.entries)[index].file;
}

static void free_if_unused(struct cached_file *file)
{
    struct kernel_cache *cache = file->cache;
    if (file->opens || file->phase != ROUND_NONE || file->fills.work)
        return;
    INVARIANT(!file->readers.waiting && !file->others.waiting);
    struct ref_note *note = agent_note(cache->agent, file->ino);
    if (note)
        note->mixed = !round_covers(file, note->version, true); /* PG3 */
    hash_remove(&cache->cached.files, shape, &file->ino);
    request_free(&file->request);
    free(file);
}

static void visit(struct kernel_cache *cache, uint32_t index)
{
    round_begin(file_at(cache, index));
}

/* PG4. */
static void poll_files(struct env_timer *timer)
{
    struct kernel_cache *cache = OWNER(timer, struct kernel_cache, cached.timer);
    polled_turn(cache, &cache->cached, visit);
}

static struct cached_file *find_or_add(struct kernel_cache *cache, uint64_t ino,
                                       const struct ref_note *note)
{
    struct entry *entry = hash_add(&cache->cached.files, shape, &ino, NULL);
    if (entry->file)
        return entry->file;
    INVARIANT(note != NULL);
    entry->file = zalloc(sizeof *entry->file);
    entry->file->cache = cache;
    entry->file->ino = ino;
    entry->file->version = note->mixed ? NO_VERSION : note->version; /* PG3 */
    entry->file->sized = !note->mixed;
    entry->file->idle = free_if_unused;
    polled_start(cache, &cache->cached, poll_files);
    return entry->file;
}

void pages_note_version(const struct kernel_cache *cache, struct ref_note *note,
                        const struct fs_attr *attr)
{
    if (note->version == fs_version_tag(attr))
        return;
    const int64_t now = (int64_t)cache->env->ops->wall_ns(cache->env),
                  rested = now - 2 * (int64_t)REST_NS;
    const int64_t made = attr->ctime > now ? now : attr->ctime < rested ? rested : attr->ctime;
    note->version = fs_version_tag(attr);
    note->version_ms = (uint32_t)(made / NS_PER_MS);
}

void pages_told(struct kernel_cache *cache, const struct fs_attr *attr)
{
    struct ref_note *note = S_ISREG(attr->mode) ? agent_note(cache->agent, attr->ino) : NULL;
    if (!note || note->version == fs_version_tag(attr))
        return;
    note->mixed = note->mixed || note->version != NO_VERSION; /* PG3 */
    pages_note_version(cache, note, attr);
}

/* --- opening and closing --- */

void kernel_release_cached(struct kernel_cache *cache, uint64_t ino)
{
    struct cached_file *cached = find(cache, ino);
    INVARIANT(cached != NULL && cached->opens > 0);
    cached->opens--;
    free_if_unused(cached);
}

bool pages_are_on(const struct kernel_cache *cache)
{
    if (cache->options.forks && !cache->options.direct) /* PG7 */
        return false;
    return cache->paging == KERNEL_PAGING_ON && !cache->broken && !cache->severed;
}

/* A wrong clock costs only speed. */
bool pages_has_rested(const struct kernel_cache *cache, const struct ref_note *note)
{
    const uint32_t now_ms = (uint32_t)(cache->env->ops->wall_ns(cache->env) / NS_PER_MS);
    return note->version != NO_VERSION && now_ms - note->version_ms > REST_NS / NS_PER_MS;
}

static enum kernel_open open_cached(struct kernel_cache *cache, uint64_t ino,
                                    const struct ref_note *note)
{
    INVARIANT(note != NULL);
    struct cached_file *file = find_or_add(cache, ino, note);
    file->opens++;
    return round_covers(file, note->version, true) ? KERNEL_OPEN_CACHED : KERNEL_OPEN_STALE;
}

enum kernel_open kernel_open(struct kernel_cache *cache, uint64_t ino, bool plain)
{
    const struct ref_note *note = agent_note(cache->agent, ino);
    if (cache->options.forks || !pages_are_on(cache)) /* PG7 */
        return KERNEL_OPEN_DIRECT;
    if (cache->options.read_only) {
        cache->all_open = true; /* PG5 */
        return KERNEL_OPEN_NEEDLESS;
    }
    const bool qualifies = cache->options.direct && plain && note && note->attributes &&
                           !note->changes && pages_has_rested(cache, note); /* PG1 */
    return qualifies ? open_cached(cache, ino, note) : KERNEL_OPEN_DIRECT;
}

void kernel_hold_open(struct kernel_call *call)
{
    struct cached_file *file = find(call->cache, call->ino);
    INVARIANT(file != NULL && file->opens > 0);
    call->cached = call->opens = true;
    call->request->err = OK;
    round_hold(file, call); /* PG3 */
}

/* PG6. */
enum kernel_open kernel_open_readable(struct kernel_cache *cache, uint64_t ino)
{
    const struct ref_note *note = agent_note(cache->agent, ino);
    if (cache->options.direct || !pages_are_on(cache) || !note)
        return KERNEL_OPEN_DIRECT;
    const enum kernel_open how = open_cached(cache, ino, note);
    if (how == KERNEL_OPEN_STALE)
        kernel_drop(cache, ino);
    return how;
}

void kernel_inherit_cached(struct kernel_cache *cache, uint64_t ino)
{
    open_cached(cache, ino, &(struct ref_note){.mixed = true});
}

bool pages_is_open(const struct kernel_cache *cache, uint64_t ino)
{
    const struct cached_file *file = find(cache, ino);
    return file && file->opens > 0;
}

/* --- replies --- */

/* The attributes whose size the kernel takes, or computes, from the reply; NULL: none. Writing back
 * a page changes no size, and dropping the page waits for it. */
static const struct fs_attr *carried_by(const struct kernel_call *call)
{
    const struct request *request = call->request;
    if (request->err != OK || call->writes_page)
        return NULL;
    switch (request->op.code) {
    case FS_LOOKUP:
    case FS_GETATTR:
    case FS_SETATTR:
    case FS_LINK:
    case FS_WRITE:
    case FS_FALLOCATE:
        return &request->result.attr;
    case FS_COPY:
        return &request->result.attr2;
    default:
        return NULL;
    }
}

/* PG5. The note of a file that may have older pages than these attributes, or NULL. */
static const struct ref_note *outdated_by(const struct kernel_cache *cache, uint64_t ino,
                                          int64_t version)
{
    const struct ref_note *note = cache->all_open ? agent_note(cache->agent, ino) : NULL;
    const bool told = note && note->version != NO_VERSION;
    return note && (note->mixed || (told && note->version != version)) ? note : NULL;
}

static const struct ref_note *outdated(const struct kernel_cache *cache, const struct fs_attr *attr)
{
    return S_ISREG(attr->mode) ? outdated_by(cache, attr->ino, fs_version_tag(attr)) : NULL;
}

bool kernel_may_fill_short(const struct kernel_cache *cache, uint64_t ino, int64_t version)
{
    if (!cache->options.direct || cache->severed || cache->broken)
        return true;
    const struct cached_file *file = find(cache, ino);
    return file ? round_covers(file, version, true) : !outdated_by(cache, ino, version);
}

static bool hold_fill(struct kernel_call *call)
{
    const struct request *request = call->request;
    const struct fs_attr *attr = &request->result.attr;
    if (request->err != OK || request->result.length == request->op.length || !attr->ino ||
        kernel_may_fill_short(call->cache, attr->ino, fs_version_tag(attr)))
        return false;
    fills_hold(find_or_add(call->cache, attr->ino, outdated(call->cache, attr)), call);
    return true;
}

bool pages_hold(struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    if (call->fills_pages)
        return hold_fill(call);
    const bool any = cache->cached.files.count > 0 || cache->all_open;
    const struct fs_attr *attr = any && !cache->severed ? carried_by(call) : NULL;
    const struct ref_note *note = attr ? outdated(cache, attr) : NULL;
    struct cached_file *file = note   ? find_or_add(cache, attr->ino, note)
                               : attr ? find(cache, attr->ino)
                                      : NULL;
    if (!file || round_covers(file, fs_version_tag(attr), call->cached))
        return false;
    const enum fs_code code = call->request->op.code;
    if (!cache->options.direct && code != FS_LOOKUP && code != FS_GETATTR &&
        code != FS_LINK) { /* PG6 */
        call->request->keep_ns = 0;
        file->overtaken += file->phase != ROUND_NONE;
        return false;
    }
    round_hold(file, call); /* PG2 */
    return true;
}

bool kernel_may_list(const struct kernel_cache *cache, const struct fs_attr *attr)
{
    const struct cached_file *file = find(cache, attr->ino);
    return file ? round_covers(file, fs_version_tag(attr), false)
                : !outdated(cache, attr); /* PG2 */
}

void pages_free(struct kernel_cache *cache)
{
    for (uint32_t i = 0; i < cache->cached.files.count; i++) {
        struct cached_file *file = file_at(cache, i);
        INVARIANT(file->phase == ROUND_NONE);
        request_free(&file->request);
        free(file);
    }
    hash_free(&cache->cached.files);
}
