/* SPDX-License-Identifier: MIT
 *
 * pages.c: see pages.h.
 *
 * Pages outlive leases: a recall drops only the attributes (kept.c), and one GETATTR with an
 * unchanged version revalidates the whole file. A changed version leads to a round (rounds.c).
 *
 * Invariants
 *   PG1  Only a read-only descriptor of a leased file that has rested for PAGES_REST_NS is
 *        cached. All others use direct I/O.
 *   PG2  While a file has cached descriptors, a reply with its size is held unless the last round
 *        covers its version, and a listing leaves the file out. So attributes that the kernel keeps
 *        agree with its pages.
 *   PG3  Otherwise the inode's note says whether the kernel has been told more than one version.
 *        Then a cached OPEN waits for a round.
 *   PG4  Mappings and splice(2) do not check attributes. For them, files that stay open get a round
 *        every POLL_NS, POLL_FILES of them at a time.
 *   PG5  A read-only mount without cluster locks needs no OPEN. Then PG2 holds for every file that
 *        the kernel knows, and PG1 and PG4 for none.
 *   PG6  Before Linux 6.6 there is no direct I/O (shared.c), so every descriptor that can read is
 *        cached. Its OPEN does not wait: if the file is not covered, the kernel drops pages and
 *        attributes, and the first read is held. Replies to own changes are not held either, but
 *        get no timeout: they have gone through the pages, and may hold the lock of one.
 *   PG7  With options.forks no descriptor is cached: each stays with its version, and the pages
 *        are the inode's. So such a mount caches nothing where it lacks direct I/O.
 */
#include "io/fuse/pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/base/assert.h"
#include "core/base/hash_table.h"
#include "core/client/refs.h"
#include "io/fuse/mutants.h"
#include "io/fuse/rounds.h"
#include "io/os/clock.h"

#define POLL_NS    UINT64_C(500000000)
#define POLL_FILES 256u
#define POLL_WAITS 8u /* rounds that may wait: without a primary they would fill the agent */

struct entry {
    uint64_t ino;
    struct cached_file *file;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct entry)};

struct pages {
    struct env_timer poll;
    struct mount *mount;
    bool on, polling;
    struct hash_table files;
    uint32_t polled; /* the index of the next */
};

/* --- files --- */

static struct cached_file *find(const struct mount *mount, uint64_t ino)
{
    const struct entry *entry = mount->pages ? hash_find(&mount->pages->files, shape, &ino) : NULL;
    return entry ? entry->file : NULL;
}

static struct cached_file *file_at(const struct pages *pages, uint32_t index)
{
    INVARIANT(index < pages->files.count);
    return ((const struct entry *)pages->files.entries)[index].file;
}

static void free_if_unused(struct cached_file *file)
{
    struct mount *mount = file->mount;
    if (file->opens || file->phase != ROUND_NONE)
        return;
    INVARIANT(!file->readers.waiting && !file->others.waiting);
    struct ref_note *note = agent_note(mount->agent, file->ino);
    if (note)
        note->mixed = !round_covers(file, note->version, true); /* PG3 */
    hash_remove(&mount->pages->files, shape, &file->ino);
    request_free(&file->request);
    free(file);
}

/* PG4. A round may free its file, and another then takes the index. */
static void poll_files(struct env_timer *timer)
{
    struct pages *pages = OWNER(timer, struct pages, poll);
    struct env *env = pages->mount->env;
    const struct rounds *rounds = &pages->mount->rounds;
    for (uint32_t i = 0; i < POLL_FILES && i < pages->files.count && rounds->running < POLL_WAITS;
         i++)
        round_begin(file_at(pages, pages->polled++ % pages->files.count));
    pages->polling = pages->files.count > 0 && !rounds->broken;
    if (pages->polling)
        env->ops->timer_start(env, timer, POLL_NS);
}

static struct cached_file *find_or_add(struct mount *mount, uint64_t ino,
                                       const struct ref_note *note)
{
    struct pages *pages = mount->pages;
    struct entry *entry = hash_add(&pages->files, shape, &ino, NULL);
    if (entry->file)
        return entry->file;
    entry->file = zalloc(sizeof *entry->file);
    entry->file->mount = mount;
    entry->file->ino = ino;
    entry->file->version = note->mixed ? NO_VERSION : note->version; /* PG3 */
    entry->file->sized = !note->mixed;
    entry->file->idle = free_if_unused;
    if (!pages->polling)
        mount->env->ops->timer_start(mount->env, &pages->poll, POLL_NS);
    pages->polling = true;
    return entry->file;
}

void pages_told(struct mount *mount, const struct fs_attr *attr)
{
    struct ref_note *note = S_ISREG(attr->mode) ? agent_note(mount->agent, attr->ino) : NULL;
    if (!note || note->version == attr->ctime)
        return;
    note->mixed = note->mixed || note->version != NO_VERSION; /* PG3 */
    note->version = attr->ctime;
}

/* --- opening and closing --- */

void pages_release(struct mount *mount, uint64_t ino, uint64_t file)
{
    if (!(file & OPENED_CACHED))
        return;
    struct cached_file *cached = find(mount, ino);
    INVARIANT(cached != NULL && cached->opens > 0);
    cached->opens--;
    free_if_unused(cached);
}

bool pages_are_on(const struct mount *mount)
{
    if (mount->options.forks && !mount->direct) /* PG7 */
        return false;
    return mount->pages && mount->pages->on && !mount->rounds.broken && !mount->severed;
}

bool pages_has_rested(const struct ref_note *note)
{
    return note->version != NO_VERSION &&
           note->version < (int64_t)(clock_ns(CLOCK_REALTIME_COARSE) - PAGES_REST_NS);
}

/* PG1. */
static bool qualifies(const struct mount *mount, const struct ref_note *note, int flags)
{
    return pages_are_on(mount) && mount->direct && (flags & (O_ACCMODE | O_DIRECT)) == O_RDONLY &&
           note && note->attributes && !note->changes && pages_has_rested(note);
}

/* After a failed round the file is read with direct I/O, which reports the cause if it lasts. */
static void answer_open(fuse_req_t req, uint64_t ino, int flags, bool cached)
{
    struct mount *mount = fuse_req_userdata(req);
    struct fuse_file_info fi = {.flags = flags};
    struct ref_note *note = agent_note(mount->agent, ino);
    const bool cold = note && !note->paged;
    shared_opened(mount, &fi);
    if (cached) {
        fi.fh |= OPENED_CACHED;
        fi.direct_io = 0;
        fi.keep_cache = 1;
    }
    if (note)
        note->paged = cached;
    if (fuse_reply_open(req, &fi) != 0 || !cached)
        pages_release(mount, ino, OPENED_CACHED);
    else if (cold)
        siblings_opened(mount, ino);
}

static void reply_open(struct call *call)
{
    answer_open(call->req, call->request.op.ino, call->opens, call->request.err == OK);
    call_end(call);
}

bool pages_open(struct fuse_req *req, uint64_t ino, const struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    const struct ref_note *note = agent_note(mount->agent, ino);
    if (mount->options.forks) /* PG7 */
        return false;
    if (mount->options.read_only && pages_are_on(mount)) {
        mount->rounds.all_open = true; /* PG5 */
        fuse_reply_err(req, ENOSYS);
        return true;
    }
    if (!qualifies(mount, note, fi->flags))
        return false;
    struct cached_file *file = find_or_add(mount, ino, note);
    file->opens++;
    if (round_covers(file, note->version, true)) {
        answer_open(req, ino, fi->flags, true);
        return true;
    }
    struct call *call = call_new(req, FS_GETATTR, ino);
    call->opens = fi->flags;
    call->reads_pages = call->opens_pages = true;
    call->request.err = OK;
    call->reply = reply_open;
    round_hold(file, call); /* PG3 */
    return true;
}

/* PG6. */
void pages_opened(struct mount *mount, uint64_t ino, struct fuse_file_info *fi)
{
    const struct ref_note *note = agent_note(mount->agent, ino);
    if (mount->direct || !pages_are_on(mount) || !note || (fi->flags & O_ACCMODE) == O_WRONLY)
        return;
    INVARIANT(!(fi->fh & OPENED_CACHED));
    struct cached_file *file = find_or_add(mount, ino, note);
    file->opens++;
    fi->fh |= OPENED_CACHED;
    fi->keep_cache = round_covers(file, note->version, true);
    if (!fi->keep_cache)
        kept_drop(mount, ino);
}

bool pages_is_open(const struct mount *mount, uint64_t ino)
{
    const struct cached_file *file = find(mount, ino);
    return file && file->opens > 0;
}

/* --- replies --- */

void pages_getattr(struct call *call, const struct fuse_file_info *fi)
{
    call->reads_pages = fi && ((fi->fh & OPENED_CACHED) || call->mount->rounds.all_open);
}

/* The attributes whose size the kernel takes, or computes, from the reply; NULL: none. Writing back
 * a page changes no size, and dropping the page waits for it. */
static const struct fs_attr *carried_by(const struct call *call)
{
    const struct request *request = &call->request;
    if (request->err != OK || call->syncs || call->writes_page)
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
static const struct ref_note *outdated(const struct mount *mount, const struct fs_attr *attr)
{
    const struct ref_note *note =
        mount->rounds.all_open && S_ISREG(attr->mode) ? agent_note(mount->agent, attr->ino) : NULL;
    const bool told = note && note->version != NO_VERSION;
    return told && (note->mixed || note->version != attr->ctime) ? note : NULL;
}

bool pages_hold(struct call *call)
{
    struct mount *mount = call->mount;
    const bool any = mount->pages && (mount->pages->files.count > 0 || mount->rounds.all_open);
    const struct fs_attr *attr = any && !mount->severed ? carried_by(call) : NULL;
    const struct ref_note *note = attr ? outdated(mount, attr) : NULL;
    struct cached_file *file = note   ? find_or_add(mount, attr->ino, note)
                               : attr ? find(mount, attr->ino)
                                      : NULL;
    if (!file || round_covers(file, attr->ctime, call->reads_pages))
        return false;
    const enum fs_code code = call->request.op.code;
    if (!mount->direct && code != FS_LOOKUP && code != FS_GETATTR && code != FS_LINK) { /* PG6 */
        call->request.keep_ns = 0;
        file->overtaken += file->phase != ROUND_NONE;
        return false;
    }
    round_hold(file, call); /* PG2 */
    return true;
}

bool pages_may_list(const struct mount *mount, const struct fs_attr *attr)
{
    const struct cached_file *file = find(mount, attr->ino);
    return file ? round_covers(file, attr->ctime, false) : !outdated(mount, attr); /* PG2 */
}

bool pages_lookup(struct fuse_req *req, const char *name)
{
    struct mount *mount = fuse_req_userdata(req);
    struct notifier_job *job = NULL;
    struct fuse_entry_param entry;
    if (!mount->rounds.notifier || !notifier_lookup(mount->rounds.notifier, name, &job))
        return false;
    if (!job) {
        fuse_reply_err(req, ENOENT);
        return true;
    }
    const struct fs_attr *target = &round_of(job)->request.result.attr;
    entry_param(mount, target, &entry);
    /* A recall may have come since the target was fetched. */
    INVARIANT(entry.attr_timeout == 0 && entry.entry_timeout == 0);
    if (KERNEL_MUTANT(size_with_timeout))
        entry.attr_timeout = 1; /* not keep_ns: a file that has just changed may get no lease */
    agent_ref(mount->agent, target->ino);
    pages_told(mount, target);
    if (fuse_reply_entry(req, &entry) != 0)
        agent_forget(mount->agent, target->ino, 1);
    return true;
}

/* --- the mount --- */

struct notifier *pages_notifier(struct mount *mount)
{
    INVARIANT(!mount->severed);
    if (!mount->rounds.notifier)
        mount->rounds.notifier = notifier_new(mount);
    return mount->rounds.notifier;
}

static void start(struct mount *mount)
{
    char line[200];
    mount->pages = zalloc(sizeof *mount->pages);
    mount->pages->mount = mount;
    mount->pages->poll.fire = poll_files;
    const int error = notifier_start(pages_notifier(mount));
    if (!error)
        return;
    snprintf(line, sizeof line, "the page cache stays off: its notifier process cannot start: %s",
             strerror(error));
    mount->env->ops->log(mount->env, line);
    mount->rounds.broken = true;
}

void mount_cache_pages(struct mount *mount, bool on)
{
    const struct mount_options *options = &mount->options;
    if (options->editions || options->judged || options->expire_ms || mount->severed)
        return;
    INVARIANT(!on || options->shared);
    if (on && !mount->pages)
        start(mount);
    if (mount->pages)
        mount->pages->on = on;
}

void pages_sever(struct mount *mount)
{
    struct notifier *notifier = mount->rounds.notifier;
    INVARIANT(mount->severed);
    if (mount->pages)
        mount->env->ops->timer_stop(mount->env, &mount->pages->poll);
    mount->rounds.notifier = NULL;
    if (notifier)
        notifier_free(notifier);
}

void pages_free(struct mount *mount)
{
    struct pages *pages = mount->pages;
    if (!pages)
        return;
    for (uint32_t i = 0; i < pages->files.count; i++) {
        struct cached_file *file = file_at(pages, i);
        INVARIANT(file->phase == ROUND_NONE);
        request_free(&file->request);
        free(file);
    }
    hash_free(&pages->files);
    free(pages);
}
