/* SPDX-License-Identifier: MIT
 *
 * dentries.c: names and missing names that the kernel caches under a lease (page-cache = on).
 *
 * Expiring a name needs the directory's lock, which a program may hold while it waits for this
 * mount, and so for another machine. Therefore nobody depends on it. Every path walk checks the
 * attributes of each directory before it uses a name there. A directory's *gate* is closed while
 * the kernel has no valid attributes of it, and the mount holds its GETATTRs: then no call that
 * starts can reach a cached name.
 *
 * Invariants
 *   DE1  A name is cached only under a promise, for less than that lasts, and is recorded with its
 *        directory. The directory has rested for REST_NS, so busy ones pay for none of this.
 *   DE2  While a directory is being revoked, its names and attributes get no timeout.
 *   DE3  The kernel revalidates a name without the directory's lock, so a late reply would undo the
 *        expiry. Names are expired only after the receipts for all earlier LOOKUPs.
 *   DE4  A recall ends when the names have expired, or the gate is closed. It closes after
 *        PATIENCE_NS, and at once if a change of this mount holds the lock.
 *   DE5  A thread may hold the lock while its GETATTR is held. So the gate also opens when the
 *        names have timed out: nothing waits without a bound.
 *   DE6  Other machines see a change of this mount before its kernel does. If it changes a cached
 *        name, the gate is closed from the request until the receipt for the reply.
 *   DE7  A renamed entry keeps its timeout, so it is recorded at its new place. If there is no
 *        lease on that, or the kernel may not learn the change's outcome, the directory is revoked
 *        behind the closed gate.
 *   DE8  A kernel without FUSE_EXPIRE_ONLY can only drop a name, which detaches what is mounted on
 *        it, and makes /proc call an open file deleted. So it caches no name of a directory, of an
 *        empty file (the usual mount point) or of an open one. A file that was opened since keeps
 *        its name until it is closed, or the name times out behind the gate, within DROPPED_MOST.
 *   DE9  With options.forks, only the LOOKUP tells a stat(2) of the name from an fstat(2) of the
 *        open file (own_version.c, OV2), and a merge may part them without changing the directory.
 *        So a file's name is cached only if it has no other, and is revoked with the file's lease.
 *   DE10 The names of an earlier process have no records, and cannot be expired. Until they have
 *        timed out, a recall closes the gate, and every own change counts as one of a cached name.
 *   DE11 An entry behind a closed gate may be outdated, and the gate of another directory stops no
 *        walk that has passed it. So a rename that would move it there fails with ESTALE. That
 *        frees the lock for the expiry, and the kernel repeats the call with fresh names.
 */
#include <stdlib.h>
#include <string.h>

#include "core/client/kernel/kernel_private.h"

#define PATIENCE_NS  UINT64_C(20000000)
#define POLL_NS      UINT64_C(1000000)
#define KEEP_MOST    UINT64_C(10000000000) /* bounds DE5 where `failover` is long */
#define DROPPED_MOST UINT64_C(1000000000)
#define NAMES_ALL    (UINT32_C(1) << 18) /* beyond it nothing is renewed, so all time out */

struct directory {
    struct kernel_cache *cache;
    uint64_t ino;
    LIST_HEAD(, known_name) names[NAME_LEASE_COUNT]; /* none that is NAME_UNLEASED */
    uint64_t until;                                  /* all have timed out by then */
    uint64_t rests;                                  /* no name is cached before then */
    struct env_timer timer;
    struct kernel_call *held; /* GETATTRs */
    /* A revocation, of some names or all */
    bool revoking, gated, notifying;
    uint64_t since, receipts; /* when it began, and the last receipt then */
    struct kernel_job job;
    uint8_t *batch; /* the job's names */
    /* DE6 */
    uint32_t changes;       /* with the agent */
    struct receipt changer; /* of the last one */
};

struct entry {
    uint64_t ino;
    struct directory *directory;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct entry)};

static void tick(struct env_timer *timer);

/* --- the record --- */

static struct directory *find(const struct kernel_cache *cache, uint64_t ino)
{
    const struct entry *entry = hash_find(&cache->directories, shape, &ino);
    return entry ? entry->directory : NULL;
}

static struct directory *directory_at(const struct kernel_cache *cache, uint32_t index)
{
    INVARIANT(index < cache->directories.count);
    return ((const struct entry *)cache->directories.entries)[index].directory;
}

static void wake(struct directory *dir, uint64_t after_ns)
{
    if (!dir->cache->severed)
        dir->cache->env->ops->timer_start(dir->cache->env, &dir->timer, after_ns);
}

static struct directory *find_or_add(struct kernel_cache *cache, uint64_t ino)
{
    struct entry *entry = hash_add(&cache->directories, shape, &ino, NULL);
    if (entry->directory)
        return entry->directory;
    struct directory *dir = entry->directory = zalloc(sizeof *dir);
    *dir = (struct directory){
        .cache = cache, .ino = ino, .until = cache->inherited_until, .timer.fire = tick};
    wake(dir, KERNEL_MARGIN_NS);
    return dir;
}

/* The only place where a name's lease changes its state. It may free an unleased name. */
static void set_lease(struct directory *dir, struct known_name *name, enum name_lease lease)
{
    INVARIANT(name->dir == dir->ino);
    INVARIANT(lease != NAME_EXPIRING || name->lease == NAME_REVOKED);
    INVARIANT(lease == NAME_UNLEASED || lease == NAME_LEASED || dir->revoking);
    if (name->lease != NAME_UNLEASED) {
        LIST_REMOVE(name, link);
        dir->cache->leased_names--;
    }
    name->lease = lease;
    if (lease != NAME_UNLEASED) {
        LIST_INSERT_HEAD(&dir->names[lease], name, link);
        dir->cache->leased_names++;
        return;
    }
    name->leased_until = 0;
    known_name_release(dir->cache, name);
}

static void set_leases(struct directory *dir, enum name_lease from, enum name_lease to)
{
    INVARIANT(from != to);
    while (!LIST_EMPTY(&dir->names[from]))
        set_lease(dir, LIST_FIRST(&dir->names[from]), to);
}

static void forget_names(struct directory *dir)
{
    set_leases(dir, NAME_LEASED, NAME_UNLEASED);
    set_leases(dir, NAME_REVOKED, NAME_UNLEASED);
    set_leases(dir, NAME_EXPIRING, NAME_UNLEASED);
    dir->until = 0;
    dir->revoking = dir->gated = false;
}

static void directory_free(struct directory *dir)
{
    struct kernel_cache *cache = dir->cache;
    INVARIANT(!dir->held && !dir->notifying && !dir->changes);
    cache->env->ops->timer_stop(cache->env, &dir->timer);
    forget_names(dir);
    free(dir->batch);
    free(dir);
}

static void directory_remove(struct directory *dir)
{
    hash_remove(&dir->cache->directories, shape, &dir->ino);
    directory_free(dir);
}

/* DE1. */
static void record(struct directory *dir, struct bytes text, uint64_t ino, uint64_t until)
{
    struct known_name *name = known_name_set(dir->cache, dir->ino, text, ino);
    name->leased_until = later(name->leased_until, until);
    dir->until = later(dir->until, until);
    set_lease(dir, name, dir->revoking ? NAME_REVOKED : NAME_LEASED);
}

static struct known_name *cached_name(const struct kernel_cache *cache, uint64_t ino,
                                      struct bytes text)
{
    struct known_name *name = find(cache, ino) ? known_name(cache, ino, text) : NULL;
    return name && now_ns(cache) < name->leased_until ? name : NULL;
}

/* --- caching --- */

bool dentries_allowed(const struct kernel_cache *cache, uint64_t nodeid)
{
    if (!pages_are_on(cache))
        return false;
    const struct ref_note *note = agent_note(cache->agent, nodeid);
    const struct directory *dir = find(cache, nodeid);
    return note && !note->number && pages_has_rested(cache, note) &&
           (!dir || (!dir->revoking && now_ns(cache) >= dir->rests));
}

/* DE8. */
static bool may_drop(const struct kernel_cache *cache, const struct fs_attr *attr)
{
    return S_ISLNK(attr->mode) || (S_ISREG(attr->mode) && attr->size > 0 && !cache->all_open &&
                                   !pages_is_open(cache, attr->ino));
}

static uint64_t longest_keep(const struct kernel_cache *cache, const struct fs_attr *attr)
{
    const uint64_t lease = cache->options.lease_ns;
    if (attr && !cache->options.direct)
        return DROPPED_MOST;
    return lease > KEEP_MOST ? lease : KEEP_MOST;
}

/* The agent's promise covers a name only if it covers the inode. */
static bool may_cache(const struct kernel_call *call, const struct fs_attr *attr)
{
    struct kernel_cache *cache = call->cache;
    if (!attr)
        return true;
    if (cache->options.forks && S_ISREG(attr->mode) && attr->nlink != 1) /* DE9 */
        return false;
    const bool needs_receipt = call->request->op.code == FS_LOOKUP;
    return (cache->options.direct || may_drop(cache, attr)) && (call->who || !needs_receipt) &&
           kernel_unchanged(cache, attr->ino, call->began) && !cache->ops->varies(cache, attr->ino);
}

uint64_t dentries_timeout(struct kernel_call *call, struct bytes text, const struct fs_attr *attr)
{
    struct kernel_cache *cache = call->cache;
    const struct fs_op *op = &call->request->op;
    const uint64_t most = longest_keep(cache, attr);
    const uint64_t keep = call->request->keep_ns < most ? call->request->keep_ns : most;
    if (keep <= 2 * KERNEL_MARGIN_NS || cache->leased_names >= NAMES_ALL ||
        !dentries_allowed(cache, call->nodeid) ||
        !kernel_unchanged(cache, call->ino, call->began) || !may_cache(call, attr))
        return 0;
    INVARIANT(call->nodeid == call->ino);
    record(find_or_add(cache, call->ino), text, attr ? attr->ino : 0, now_ns(cache) + keep);
    if (attr)
        agent_note(cache->agent, attr->ino)->name_leased = true; /* recalls.c, RE5 */
    if (attr && op->code == FS_LOOKUP) /* DE3; the other replies are applied under the lock */
        receipt_expect(call);
    return keep - KERNEL_MARGIN_NS;
}

/* --- revoking --- */

static void notified(struct kernel_job *job)
{
    struct directory *dir = OWNER(job, struct directory, job);
    INVARIANT(dir->notifying);
    dir->notifying = false;
    const bool done = job->outcome == KERNEL_DONE;
    set_leases(dir, NAME_EXPIRING, done ? NAME_UNLEASED : NAME_REVOKED);
    wake(dir, done ? 0 : POLL_NS);
}

/* DE8. */
static bool must_stay(const struct kernel_cache *cache, const struct known_name *name)
{
    return !cache->options.direct && name->ino && pages_is_open(cache, name->ino);
}

/* Gives the notifier the next names that have not timed out, if there are any. */
static void notify(struct directory *dir, uint64_t now)
{
    struct kernel_cache *cache = dir->cache;
    size_t used = 0;
    INVARIANT(dir->revoking && !dir->notifying);
    if (!dir->batch)
        dir->batch = allocated(malloc(KERNEL_NAMES_MAX));
    while (!LIST_EMPTY(&dir->names[NAME_REVOKED]) && used + FS_NAME_MAX < KERNEL_NAMES_MAX) {
        struct known_name *name = LIST_FIRST(&dir->names[NAME_REVOKED]);
        if (now >= name->leased_until) {
            set_lease(dir, name, NAME_UNLEASED);
            continue;
        }
        if (must_stay(cache, name))
            break;
        memcpy(dir->batch + used, name->text, (size_t)name->length + 1);
        used += (size_t)name->length + 1;
        set_lease(dir, name, NAME_EXPIRING);
    }
    if (used == 0)
        return;
    dir->job = (struct kernel_job){.task = cache->options.direct ? KERNEL_EXPIRE : KERNEL_UNHASH,
                                   .ino = dir->ino,
                                   .names = {dir->batch, used},
                                   .done = notified};
    dir->notifying = cache->ops->start_job(cache, &dir->job);
    if (!dir->notifying)
        set_leases(dir, NAME_EXPIRING, NAME_REVOKED); /* DE5 */
}

static void go_on_revoking(struct directory *dir, uint64_t now)
{
    INVARIANT(dir->revoking);
    if (now < dir->until && !dir->notifying &&
        (KERNEL_MUTANT(expiry_without_receipt) ||
         receipts_given(dir->cache, dir->receipts))) /* DE3 */
        notify(dir, now);
    const bool expired = !dir->notifying && LIST_EMPTY(&dir->names[NAME_REVOKED]) &&
                         now >= dir->cache->inherited_until; /* DE10 */
    if (!expired && KERNEL_MUTANT(recall_without_bound))
        return;
    const bool changing = dir->changes || (!receipt_given(dir->cache, dir->changer) &&
                                           !KERNEL_MUTANT(expiry_opens_gate)); /* DE6 */
    if (now >= dir->until || (expired && LIST_EMPTY(&dir->names[NAME_LEASED]) && !changing)) {
        forget_names(dir); /* DE5 */
    } else if (expired) {
        dir->revoking = dir->gated = false;
    } else if (!dir->gated && now - dir->since >= PATIENCE_NS) {
        dir->gated = true; /* DE4 */
        dir->rests = now + REST_NS;
    }
}

static void begin_revoking(struct directory *dir, bool gated)
{
    if (!dir->revoking) {
        dir->revoking = true;
        dir->since = now_ns(dir->cache);
        dir->receipts = dir->cache->receipts;
        wake(dir, 0);
    }
    dir->gated = dir->gated || gated;
}

static void revoke_names(struct directory *dir, bool gated)
{
    const uint64_t now = now_ns(dir->cache);
    dir->rests = now + REST_NS;
    if (now >= dir->until)
        return;
    begin_revoking(dir, gated);
    set_leases(dir, NAME_LEASED, NAME_REVOKED);
}

/* DE4. */
static bool is_locked(const struct directory *dir)
{
    const struct ref_note *note = agent_note(dir->cache->agent, dir->ino);
    return note && note->changes;
}

/* DE10. */
static bool may_have_unrecorded(const struct kernel_cache *cache, uint64_t ino)
{
    const struct known_inode *inode = known_inode(cache, ino);
    return now_ns(cache) < cache->inherited_until && ino && agent_knows(cache->agent, ino) &&
           (!inode || !inode->is_told || inode->is_dir);
}

bool dentries_revoke(struct kernel_cache *cache, uint64_t ino)
{
    struct directory *dir =
        may_have_unrecorded(cache, ino) ? find_or_add(cache, ino) : find(cache, ino);
    if (!dir)
        return false;
    revoke_names(dir, is_locked(dir));
    return dir->revoking;
}

bool dentries_revoke_name(struct kernel_cache *cache, struct known_name *name)
{
    if (now_ns(cache) >= name->leased_until ||
        (KERNEL_MUTANT(open_file_keeps_name) && must_stay(cache, name)))
        return false;
    struct directory *dir = find(cache, name->dir);
    INVARIANT(dir != NULL && name->lease != NAME_UNLEASED); /* DE1 */
    begin_revoking(dir, is_locked(dir));
    if (name->lease == NAME_LEASED)
        set_lease(dir, name, NAME_REVOKED);
    return true;
}

bool dentries_delay_recall(const struct kernel_cache *cache, uint64_t ino)
{
    const struct directory *dir = find(cache, ino);
    return dir && dir->revoking && !dir->gated;
}

/* --- the gate --- */

static bool is_closed(struct directory *dir)
{
    struct kernel_cache *cache = dir->cache;
    if (receipt_given(cache, dir->changer))
        dir->changer = (struct receipt){0};
    return (dir->gated || dir->changes || dir->changer.who) && now_ns(cache) < dir->until; /* DE5 */
}

bool dentries_are_changing(const struct kernel_cache *cache, uint64_t ino)
{
    struct directory *dir = find(cache, ino);
    return dir && (dir->revoking || is_closed(dir)); /* DE2, DE6 */
}

bool kernel_gate(struct kernel_call *call)
{
    struct directory *dir = find(call->cache, call->ino);
    if (!dir || !is_closed(dir))
        return false;
    if (!dir->held)
        wake(dir, POLL_NS);
    call->next = dir->held;
    dir->held = call;
    return true;
}

static void release(struct directory *dir)
{
    struct kernel_call *calls = dir->held;
    dir->held = NULL;
    for (struct kernel_call *call; (call = calls);) {
        calls = call->next;
        dir->cache->ops->resume(call);
    }
}

static void tick(struct env_timer *timer)
{
    struct directory *dir = OWNER(timer, struct directory, timer);
    if (dir->revoking)
        go_on_revoking(dir, now_ns(dir->cache));
    if (dir->held && !is_closed(dir))
        release(dir);
    const uint64_t now = now_ns(dir->cache);
    const uint64_t needed = dir->until > dir->rests ? dir->until : dir->rests;
    if (dir->revoking || dir->held)
        wake(dir, POLL_NS);
    else if (now < needed)
        wake(dir, needed - now);
    else if (dir->notifying || dir->changes)
        wake(dir, REST_NS);
    else
        directory_remove(dir);
}

/* --- changes of this mount --- */

struct link {
    uint64_t dir;
    struct bytes name;
};

/* The names that the operation makes, removes or replaces; returns how many. */
static uint32_t links_of(const struct fs_op *op, struct link links[2])
{
    links[0] = (struct link){op->ino, op->name};
    links[1] = (struct link){op->ino2, op->name2};
    switch (op->code) {
    case FS_LINK:
        links[0] = links[1];
        return 1;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_UNLINK:
    case FS_RMDIR:
        return 1;
    case FS_RENAME:
        return 2;
    default:
        return 0;
    }
}

/* DE11. All names go, so that the repetition meets none. */
static bool keeps_behind_gate(struct kernel_cache *cache, uint64_t ino, struct bytes text)
{
    const struct known_name *name = cached_name(cache, ino, text);
    struct directory *dir = find(cache, ino);
    if (!name || name->lease == NAME_LEASED || !dir->gated)
        return false;
    revoke_names(dir, true);
    return true;
}

enum err dentries_verdict(struct kernel_call *call)
{
    const struct fs_op *op = &call->request->op;
    if (op->code != FS_RENAME || op->ino == op->ino2 || KERNEL_MUTANT(rename_passes_gate))
        return OK;
    const bool source = keeps_behind_gate(call->cache, op->ino, op->name);
    const bool target =
        (op->flags & FS_RENAME_EXCHANGE) && keeps_behind_gate(call->cache, op->ino2, op->name2);
    return source || target ? ERR_STALE : OK;
}

/* DE6. */
void dentries_begin(struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    struct link links[2];
    const uint32_t count = links_of(&call->request->op, links);
    uint64_t until = count && now_ns(cache) < cache->inherited_until ? cache->inherited_until : 0;
    INVARIANT(!call->closes_gates);
    for (uint32_t i = 0; i < count; i++) {
        const struct known_name *name = cached_name(cache, links[i].dir, links[i].name);
        if (name && name->leased_until > until)
            until = name->leased_until;
    }
    call->closes_gates = until != 0;
    for (uint32_t i = 0; i < count && call->closes_gates; i++) {
        struct directory *dir = find_or_add(cache, links[i].dir);
        dir->changes++;
        dir->gated = dir->revoking; /* DE4 */
        if (dir->until < until)
            dir->until = until;
        cache->ops->invalidate(cache, (struct kernel_invalidation){.ino = dir->ino});
    }
}

/* A cached entry that a rename brings to one of its two places. Zeroed: none. */
struct arrival {
    uint64_t ino, until;
    bool revoked;
};

static struct arrival arrival_from(const struct kernel_cache *cache, struct link link)
{
    const struct known_name *name = cached_name(cache, link.dir, link.name);
    return name ? (struct arrival){name->ino, name->leased_until, name->lease != NAME_LEASED}
                : (struct arrival){0};
}

/* Will the kernel put the outcome into the cached entries, and can we tell when? A directory that
 * has another number by now has them under the old one (io/fuse/places.c). */
static bool kernel_follows(const struct kernel_call *call, uint64_t dir)
{
    const struct ref_note *note = agent_note(call->cache->agent, dir);
    return call->request->err == OK && call->who && note && !note->number;
}

/* After a recall of either directory, the kernel may have moved an entry that was outdated. */
static bool stays_leased(const struct kernel_call *call, const struct link links[2])
{
    const uint64_t now = now_ns(call->cache);
    return now >= find(call->cache, links[0].dir)->rests &&
           now >= find(call->cache, links[1].dir)->rests &&
           (call->request->keep_ns > 0 || links[0].dir == links[1].dir);
}

/* DE9. The reply to an own change can end the file's lease, without a recall. */
static void revoke_unleased(const struct kernel_call *call)
{
    const struct fs_op *op = &call->request->op;
    const bool writes = op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_FALLOCATE;
    if (!call->cache->options.forks || !writes || call->request->keep_ns)
        return;
    const struct known_inode *inode = known_inode(call->cache, call->ino);
    for (struct known_name *name = inode && !inode->is_dir ? inode->names : NULL; name;
         name = name->next)
        if (name->lease != NAME_UNLEASED)
            revoke_names(find(call->cache, name->dir), false);
}

/* DE7. `sound`: the kernel's entry at this place is right, and under a lease. */
static void end_change(struct kernel_call *call, struct link link, struct arrival arrival,
                       bool sound)
{
    struct directory *dir = find(call->cache, link.dir);
    struct known_name *name = cached_name(call->cache, link.dir, link.name);
    INVARIANT(dir != NULL && dir->changes > 0);
    dir->changes--;
    if (arrival.ino) {
        record(dir, link.name, arrival.ino, arrival.until);
        dir->receipts = call->cache->receipts;
    }
    dir->changer = receipt_expect(call);
    if (!sound)
        revoke_names(dir, true);
    else if (name && !arrival.ino)
        set_lease(dir, name, NAME_UNLEASED);
}

void dentries_end(struct kernel_call *call, bool delivered)
{
    const struct request *request = call->request;
    struct link links[2];
    struct arrival arrivals[2] = {0};
    const uint32_t count = call->closes_gates ? links_of(&request->op, links) : 0;
    call->closes_gates = false;
    revoke_unleased(call);
    if (count == 2 && request->err == OK) {
        arrivals[1] = arrival_from(call->cache, links[0]);
        if (request->op.flags & FS_RENAME_EXCHANGE)
            arrivals[0] = arrival_from(call->cache, links[1]);
    }
    if (delivered && request->err == OK)
        known_names_follow(call);
    const bool leased = count == 2 && stays_leased(call, links);
    for (uint32_t i = 0; i < count; i++) {
        const bool unrecorded = count == 2 && now_ns(call->cache) < call->cache->inherited_until;
        const bool outdated = (arrivals[i].ino || unrecorded) && (!leased || arrivals[i].revoked);
        end_change(call, links[i], arrivals[i],
                   delivered && kernel_follows(call, links[i].dir) && !outdated);
    }
}

/* --- the end --- */

void dentries_sever(struct kernel_cache *cache)
{
    INVARIANT(cache->severed);
    for (uint32_t i = 0; i < cache->directories.count; i++) {
        struct directory *dir = directory_at(cache, i);
        cache->env->ops->timer_stop(cache->env, &dir->timer);
        forget_names(dir);
        release(dir);
    }
}

void dentries_free(struct kernel_cache *cache)
{
    for (uint32_t i = 0; i < cache->directories.count; i++)
        directory_free(directory_at(cache, i));
    hash_free(&cache->directories);
}
