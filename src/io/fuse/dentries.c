/* SPDX-License-Identifier: MIT
 *
 * dentries.c: see dentries.h.
 *
 * Expiring a name needs the directory's lock, which a program may hold while it waits for this
 * mount, and so for another machine. Therefore nobody depends on it. Every path walk checks the
 * attributes of each directory before it uses a name there. A directory's *gate* is closed while
 * the kernel has no valid attributes of it, and the mount holds its GETATTRs: then no call that
 * starts can reach a cached name.
 *
 * Invariants
 *   DE1  A name is cached only under a promise, for less than that lasts, and is recorded with its
 *        directory. The directory has rested for PAGES_REST_NS, so busy ones pay for none of this.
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
 */
#include "io/fuse/dentries.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/mutants.h"
#include "io/fuse/notifier.h"
#include "io/fuse/private.h"

#define PATIENCE_NS  UINT64_C(20000000)
#define POLL_NS      UINT64_C(1000000)
#define KEEP_MOST    UINT64_C(10000000000) /* bounds DE5 where `failover` is long */
#define DROPPED_MOST UINT64_C(1000000000)
#define NAMES_ALL    (UINT32_C(1) << 18) /* beyond it nothing is renewed, so all time out */

struct dentry {
    struct bytes name;
    uint64_t ino;   /* 0: it is missing */
    uint64_t until; /* it has timed out by then */
    bool is_dir;
};
static const struct hash_shape dentry_shape = {HASH_TEXT, sizeof(struct dentry)};

struct directory {
    struct mount *mount;
    uint64_t ino;
    struct hash_table names;
    struct hash_table files; /* that it has entered into dentries.files */
    uint64_t until;          /* all have timed out by then */
    uint64_t rests;          /* no name is cached before then */
    struct env_timer timer;
    struct call *held; /* GETATTRs, linked by `next` */
    /* A revocation */
    bool revoking, gated, notifying;
    uint64_t since, receipts; /* when it began, and the last receipt then */
    uint32_t next;            /* the index of the first name that the notifier has not got */
    struct notifier_job job;
    uint8_t *batch; /* the job's names */
    /* DE6 */
    uint32_t changes; /* with the agent */
    uint32_t changer; /* the thread of the last one; 0: its receipt is here */
    uint64_t change_receipt;
};

struct entry {
    uint64_t ino;
    struct directory *directory;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct entry)};

struct named_file {
    uint64_t ino, dir;
};
static const struct hash_shape file_shape = {sizeof(uint64_t), sizeof(struct named_file)};

static void tick(struct env_timer *timer);

/* --- the record --- */

static uint64_t now_ns(const struct mount *mount)
{
    return mount->env->ops->mono_ns(mount->env);
}

static struct directory *find(const struct mount *mount, uint64_t ino)
{
    const struct entry *entry = hash_find(&mount->dentries.directories, shape, &ino);
    return entry ? entry->directory : NULL;
}

static struct directory *directory_at(const struct mount *mount, uint32_t index)
{
    INVARIANT(index < mount->dentries.directories.count);
    return ((const struct entry *)mount->dentries.directories.entries)[index].directory;
}

static void wake(struct directory *dir, uint64_t after_ns)
{
    if (!dir->mount->severed)
        dir->mount->env->ops->timer_start(dir->mount->env, &dir->timer, after_ns);
}

static struct directory *find_or_add(struct mount *mount, uint64_t ino)
{
    struct entry *entry = hash_add(&mount->dentries.directories, shape, &ino, NULL);
    if (entry->directory)
        return entry->directory;
    struct directory *dir = entry->directory = zalloc(sizeof *dir);
    *dir = (struct directory){.mount = mount, .ino = ino, .timer.fire = tick};
    wake(dir, KEPT_MARGIN_NS);
    return dir;
}

uint64_t dentries_recalled_with(const struct mount *mount, uint64_t ino)
{
    const struct named_file *file = hash_find(&mount->dentries.files, file_shape, &ino);
    INVARIANT(!file || mount->options.forks); /* DE9 */
    return file ? file->dir : 0;
}

/* DE9. */
static void record_file(struct directory *dir, uint64_t ino)
{
    struct named_file *file = hash_add(&dir->mount->dentries.files, file_shape, &ino, NULL);
    file->dir = dir->ino;
    hash_add(&dir->files, file_shape, &ino, NULL);
}

static void forget_files(struct directory *dir)
{
    for (uint32_t i = 0; i < dir->files.count; i++) {
        const uint64_t ino = ((const struct named_file *)dir->files.entries)[i].ino;
        if (dentries_recalled_with(dir->mount, ino) == dir->ino) /* else it was moved */
            hash_remove(&dir->mount->dentries.files, file_shape, &ino);
    }
    hash_free(&dir->files);
}

static void forget_names(struct directory *dir)
{
    INVARIANT(dir->mount->dentries.names >= dir->names.count);
    dir->mount->dentries.names -= dir->names.count;
    for (uint32_t i = 0; i < dir->names.count; i++)
        free((void *)(uintptr_t)((struct dentry *)dir->names.entries)[i].name.data);
    forget_files(dir);
    hash_free(&dir->names);
    dir->until = 0;
    dir->revoking = dir->gated = false;
}

static void directory_free(struct directory *dir)
{
    struct mount *mount = dir->mount;
    INVARIANT(!dir->held && !dir->notifying && !dir->changes);
    mount->env->ops->timer_stop(mount->env, &dir->timer);
    forget_names(dir);
    free(dir->batch);
    free(dir);
}

static void directory_remove(struct directory *dir)
{
    hash_remove(&dir->mount->dentries.directories, shape, &dir->ino);
    directory_free(dir);
}

/* DE1. */
static void record(struct directory *dir, struct dentry cached)
{
    struct dentry *dentry = hash_find(&dir->names, dentry_shape, &cached.name);
    INVARIANT(cached.name.len > 0 && cached.name.len <= FS_NAME_MAX);
    if (!dentry) {
        cached.name.data =
            memcpy(allocated(malloc(cached.name.len)), cached.name.data, cached.name.len);
        dentry = hash_add(&dir->names, dentry_shape, &cached.name, NULL);
        dir->mount->dentries.names++;
    }
    if (dir->mount->options.forks && cached.ino && !cached.is_dir)
        record_file(dir, cached.ino);
    dentry->ino = cached.ino;
    dentry->is_dir = cached.is_dir;
    if (dentry->until < cached.until)
        dentry->until = cached.until;
    if (dir->until < cached.until)
        dir->until = cached.until;
}

static struct dentry *cached_name(const struct mount *mount, uint64_t ino, struct bytes name)
{
    const struct directory *dir = find(mount, ino);
    struct dentry *dentry = dir ? hash_find(&dir->names, dentry_shape, &name) : NULL;
    return dentry && now_ns(mount) < dentry->until ? dentry : NULL;
}

uint64_t dentries_find(const struct mount *mount, uint64_t dir, struct bytes name)
{
    const struct dentry *dentry = cached_name(mount, dir, name);
    return dentry ? dentry->ino : 0;
}

uint64_t dentries_find_directory(const struct mount *mount, uint64_t dir, struct bytes name)
{
    const struct dentry *dentry = cached_name(mount, dir, name);
    return dentry && dentry->is_dir ? dentry->ino : 0;
}

/* --- caching --- */

bool dentries_allowed(const struct mount *mount, uint64_t nodeid)
{
    if (!pages_are_on(mount) || nodeid != place_inode(nodeid))
        return false;
    const struct ref_note *note = agent_note(mount->agent, nodeid);
    const struct directory *dir = find(mount, nodeid);
    return note && !note->number && pages_has_rested(note) &&
           (!dir || (!dir->revoking && now_ns(mount) >= dir->rests));
}

/* DE8. */
static bool may_drop(const struct mount *mount, const struct fs_attr *attr)
{
    return S_ISLNK(attr->mode) || (S_ISREG(attr->mode) && attr->size > 0 &&
                                   !mount->rounds.all_open && !pages_is_open(mount, attr->ino));
}

static uint64_t longest_keep(const struct mount *mount, const struct fs_attr *attr)
{
    const uint64_t lease = mount->options.lease_ms * UINT64_C(1000000);
    if (attr && !mount->direct)
        return DROPPED_MOST;
    return lease > KEEP_MOST ? lease : KEEP_MOST;
}

/* The agent's promise covers a name only if it covers the inode. */
static bool may_cache(const struct call *call, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    if (!attr)
        return true;
    if (mount->options.forks && S_ISREG(attr->mode) && attr->nlink != 1) /* DE9 */
        return false;
    const bool needs_receipt = call->request.op.code == FS_LOOKUP;
    return (mount->direct || may_drop(mount, attr)) && (call->who || !needs_receipt) &&
           kept_since(mount, attr->ino, call->began) && !own_version_varies(mount, attr->ino);
}

double dentries_keep(struct call *call, struct bytes name, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    const struct fs_op *op = &call->request.op;
    const uint64_t most = longest_keep(mount, attr);
    const uint64_t keep = call->request.keep_ns < most ? call->request.keep_ns : most;
    struct dentry cached = {name, attr ? attr->ino : 0, 0, attr && S_ISDIR(attr->mode)};
    if (op->code != FS_LOOKUP && op->code != FS_READDIR)
        return 0;
    if (cached_name(mount, op->ino, name)) /* a call that had passed the gate finds another inode */
        record(find(mount, op->ino), cached);
    if (keep <= 2 * KEPT_MARGIN_NS || mount->dentries.names >= NAMES_ALL ||
        name.len > FS_NAME_MAX || !dentries_allowed(mount, parent_of(call)) ||
        !kept_since(mount, op->ino, call->began) || !may_cache(call, attr))
        return 0;
    cached.until = now_ns(mount) + keep;
    record(find_or_add(mount, op->ino), cached);
    if (attr && op->code == FS_LOOKUP) /* DE3; the other replies are applied under the lock */
        receipt_expect(&mount->dentries.receipts, call->who);
    return (double)(keep - KEPT_MARGIN_NS) / 1e9;
}

/* --- revoking --- */

static void notified(struct notifier_job *job)
{
    struct directory *dir = OWNER(job, struct directory, job);
    INVARIANT(dir->notifying);
    dir->notifying = false;
    if (job->error)
        dir->next = 0;
    wake(dir, job->error ? POLL_NS : 0);
}

/* Gives the notifier the next names that have not timed out, if there are any. */
static void notify(struct directory *dir, uint64_t now)
{
    struct notifier *notifier = dir->mount->rounds.notifier;
    size_t used = 0;
    INVARIANT(dir->revoking && !dir->notifying);
    if (notifier_start(notifier) != 0)
        return; /* DE5 */
    if (!dir->batch)
        dir->batch = allocated(malloc(NOTIFIER_NAMES_MAX));
    for (; dir->next < dir->names.count && used + FS_NAME_MAX < NOTIFIER_NAMES_MAX; dir->next++) {
        const struct dentry *dentry = &((struct dentry *)dir->names.entries)[dir->next];
        if (now >= dentry->until)
            continue;
        if (!dir->mount->direct && dentry->ino && pages_is_open(dir->mount, dentry->ino))
            break; /* DE8 */
        memcpy(dir->batch + used, dentry->name.data, dentry->name.len);
        used += dentry->name.len;
        dir->batch[used++] = 0;
    }
    if (used == 0)
        return;
    dir->job = (struct notifier_job){.task = dir->mount->direct ? NOTIFIER_EXPIRE : NOTIFIER_UNHASH,
                                     .ino = dir->ino,
                                     .names = {dir->batch, used},
                                     .done = notified};
    dir->notifying = true;
    notifier_run(notifier, &dir->job);
}

static void go_on_revoking(struct directory *dir, uint64_t now)
{
    INVARIANT(dir->revoking);
    if (now < dir->until && !dir->notifying &&
        (KERNEL_MUTANT(expiry_without_receipt) ||
         receipts_given(&dir->mount->dentries.receipts, dir->receipts))) /* DE3 */
        notify(dir, now);
    const bool expired = !dir->notifying && dir->next == dir->names.count;
    if (!expired && KERNEL_MUTANT(recall_without_bound))
        return;
    if (expired || now >= dir->until) /* DE5 */
        forget_names(dir);
    else if (now - dir->since >= PATIENCE_NS)
        dir->gated = true; /* DE4 */
}

static void revoke_names(struct directory *dir, bool gated)
{
    const uint64_t now = now_ns(dir->mount);
    dir->rests = now + PAGES_REST_NS;
    if (now >= dir->until)
        return;
    if (!dir->revoking) {
        dir->revoking = true;
        dir->since = now;
        dir->receipts = dir->mount->dentries.receipts.last;
        dir->next = 0;
        wake(dir, 0);
    }
    dir->gated = dir->gated || gated;
}

bool dentries_revoke(struct mount *mount, uint64_t ino)
{
    struct directory *dir = find(mount, ino);
    if (!dir)
        return false;
    const struct ref_note *note = agent_note(mount->agent, ino);
    revoke_names(dir, note && note->changes); /* DE4 */
    return dir->revoking;
}

bool dentries_delay_recall(const struct mount *mount, uint64_t ino)
{
    const struct directory *dir = find(mount, ino);
    return dir && dir->revoking && !dir->gated;
}

/* --- the gate --- */

static bool is_closed(struct directory *dir)
{
    struct mount *mount = dir->mount;
    if (dir->changer && receipt_given(&mount->dentries.receipts, dir->changer, dir->change_receipt))
        dir->changer = 0;
    return (dir->gated || dir->changes || dir->changer) && now_ns(mount) < dir->until; /* DE5 */
}

bool dentries_are_changing(const struct mount *mount, uint64_t ino)
{
    struct directory *dir = find(mount, ino);
    return dir && (dir->revoking || is_closed(dir)); /* DE2, DE6 */
}

void dentries_pass(struct call *call, void (*run)(struct call *call))
{
    struct directory *dir = find(call->mount, call->node);
    if (!dir || !is_closed(dir)) {
        run(call);
        return;
    }
    if (!dir->held)
        wake(dir, POLL_NS);
    call->reply = run;
    call->next = dir->held;
    dir->held = call;
}

static void release(struct directory *dir)
{
    struct call *calls = dir->held;
    dir->held = NULL;
    for (struct call *call; (call = calls);) {
        calls = call->next;
        if (call->answered) /* its program was killed */
            call_end(call);
        else
            call->reply(call);
    }
}

static void tick(struct env_timer *timer)
{
    struct directory *dir = OWNER(timer, struct directory, timer);
    if (dir->revoking)
        go_on_revoking(dir, now_ns(dir->mount));
    if (dir->held && !is_closed(dir))
        release(dir);
    const uint64_t now = now_ns(dir->mount);
    const uint64_t needed = dir->until > dir->rests ? dir->until : dir->rests;
    if (dir->revoking || dir->held)
        wake(dir, POLL_NS);
    else if (now < needed)
        wake(dir, needed - now);
    else if (dir->notifying || dir->changes)
        wake(dir, PAGES_REST_NS);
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

/* DE6. */
void dentries_begin(struct call *call)
{
    struct mount *mount = call->mount;
    struct link links[2];
    const uint32_t count = links_of(&call->request.op, links);
    uint64_t until = 0;
    INVARIANT(!call->closes_gates);
    for (uint32_t i = 0; i < count; i++) {
        const struct dentry *dentry = cached_name(mount, links[i].dir, links[i].name);
        if (dentry && dentry->until > until)
            until = dentry->until;
    }
    call->closes_gates = until != 0;
    for (uint32_t i = 0; i < count && call->closes_gates; i++) {
        struct directory *dir = find_or_add(mount, links[i].dir);
        dir->changes++;
        dir->gated = dir->revoking; /* DE4 */
        if (dir->until < until)
            dir->until = until;
        wire_attributes_changed(mount, dir->ino);
    }
}

/* DE7. Returns whether a cached name has arrived at each of the two places. */
static void move_records(struct call *call, const struct link links[2], bool arrived[2])
{
    struct mount *mount = call->mount;
    const bool exchange = call->request.op.flags & FS_RENAME_EXCHANGE;
    struct dentry before[2] = {0};
    for (uint32_t i = 0; i < 2; i++) {
        const struct dentry *dentry = cached_name(mount, links[i].dir, links[i].name);
        if (dentry && dentry->ino && (i == 0 || exchange))
            before[i] = *dentry;
    }
    for (uint32_t i = 0; i < 2; i++) {
        struct directory *dir = find(mount, links[i].dir);
        const struct dentry *moved = &before[1 - i];
        arrived[i] = moved->ino != 0;
        if (!arrived[i])
            continue;
        record(dir, (struct dentry){links[i].name, moved->ino, moved->until, moved->is_dir});
        dir->next = 0;
        dir->receipts = mount->dentries.receipts.last;
    }
}

/* Will the kernel put the outcome into the cached entries, and can we tell when? A directory that
 * has another number by now has them under the old one (places.c). */
static bool kernel_follows(const struct call *call, uint64_t dir)
{
    const struct ref_note *note = agent_note(call->mount->agent, dir);
    return call->request.err == OK && !call->answered && call->who && note && !note->number;
}

/* After a recall of either directory, the kernel may have moved an entry that was outdated. */
static bool stays_leased(const struct call *call, const struct link links[2])
{
    const uint64_t now = now_ns(call->mount);
    return now >= find(call->mount, links[0].dir)->rests &&
           now >= find(call->mount, links[1].dir)->rests &&
           (call->request.keep_ns > 0 || links[0].dir == links[1].dir);
}

/* DE9. The reply to an own change can end the file's lease, without a recall. */
static void revoke_unleased(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const bool writes = op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_FALLOCATE;
    const uint64_t dir =
        writes && !call->request.keep_ns ? dentries_recalled_with(call->mount, call->node) : 0;
    if (dir)
        revoke_names(find(call->mount, dir), false);
}

void dentries_end(struct call *call)
{
    struct mount *mount = call->mount;
    struct link links[2];
    bool arrived[2] = {false, false};
    revoke_unleased(call);
    if (!call->closes_gates)
        return;
    call->closes_gates = false;
    const uint32_t count = links_of(&call->request.op, links);
    if (count == 2 && call->request.err == OK)
        move_records(call, links, arrived);
    const bool leased = count == 2 && stays_leased(call, links);
    const uint64_t receipt = call->who ? receipt_expect(&mount->dentries.receipts, call->who) : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct directory *dir = find(mount, links[i].dir);
        INVARIANT(dir != NULL && dir->changes > 0);
        dir->changes--;
        dir->changer = call->who;
        dir->change_receipt = receipt;
        struct dentry *dentry = cached_name(mount, dir->ino, links[i].name);
        if (!kernel_follows(call, dir->ino) || (arrived[i] && !leased))
            revoke_names(dir, true); /* DE7 */
        else if (dentry && !arrived[i])
            dentry->until = 0;
    }
}

/* --- the mount --- */

void dentries_sever(struct mount *mount)
{
    INVARIANT(mount->severed);
    for (uint32_t i = 0; i < mount->dentries.directories.count; i++) {
        struct directory *dir = directory_at(mount, i);
        mount->env->ops->timer_stop(mount->env, &dir->timer);
        forget_names(dir);
        release(dir);
    }
}

void dentries_free(struct mount *mount)
{
    for (uint32_t i = 0; i < mount->dentries.directories.count; i++)
        directory_free(directory_at(mount, i));
    hash_free(&mount->dentries.directories);
    hash_free(&mount->dentries.files);
    receipts_free(&mount->dentries.receipts);
}
