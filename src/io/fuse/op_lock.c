/* SPDX-License-Identifier: MIT
 *
 * op_lock.c: locks of a shared volume: fcntl(2) and flock(2) hold among the programs of all
 * machines.
 *
 * The kernel says who asks by a number: of the process, for F_SETLK; of the open file, for
 * F_OFD_SETLK and flock(2). It asks for nothing to be given back when a file is closed: FLUSH says
 * that a process has closed a descriptor, after which it holds none of its locks on the file, and
 * RELEASE that an open file is no more. So it is noted who has ever locked through which open file.
 *
 * FLUSH would cost each close(2) a question, also where nobody locks anything. So files are opened
 * without it until the first lock is asked for on the mount. Of a file that was open by then, the
 * locks of a process go when the last descriptor of that open file is closed, not the first. The
 * same holds for a file that is opened read-only when nothing has been locked for IDLE_NS.
 *
 * An owner's first lock on a file goes to the version that its open file uses (own_version.h). Its
 * further locks stay on that inode until it has unlocked the whole file.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "io/fuse/closing.h"
#include "io/fuse/databases.h"
#include "io/fuse/fetching.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

#define IDLE_NS UINT64_C(10000000000)

struct lock_user {
    RB_ENTRY(lock_user) link;
    uint64_t ino, owner;
    bool whole;
    uint64_t file;     /* through which it locked last */
    uint64_t version;  /* the inode that has its locks */
    bool holds;        /* it may have some */
    uint32_t record;   /* in the ledger, or 0 */
    uint32_t pid, uid; /* that locked last; pid 0: unknown */
    bool by_job;
    bool kept_out; /* as in struct call */
};

static int user_order(const struct lock_user *a, const struct lock_user *b)
{
    if (a->ino != b->ino)
        return a->ino < b->ino ? -1 : 1;
    if (a->owner != b->owner)
        return a->owner < b->owner ? -1 : 1;
    return (int)a->whole - (int)b->whole;
}

RB_PROTOTYPE(lock_users, lock_user, link, user_order)
RB_GENERATE(lock_users, lock_user, link, user_order)

static struct lock_user *user_find(struct mount *mount, const struct lock *lock)
{
    struct lock_user key = {.ino = lock->ino, .owner = lock->owner, .whole = lock->whole};
    return RB_FIND(lock_users, &mount->locks.users, &key);
}

static void user_record(struct mount *mount, struct lock_user *user)
{
    struct ledger *ledger = mount->resumable.ledger;
    const struct locker_record record = {user->ino,     user->owner, user->file,
                                         user->version, user->whole, user->holds};
    if (!ledger)
        return;
    ledger_facts(ledger)->locks_used = true;
    user->record = ledger_put(ledger, LEDGER_LOCKERS, user->record, &record, sizeof record);
}

static struct lock_user *user_note(struct mount *mount, const struct lock *lock, uint64_t file)
{
    struct lock_user *user = user_find(mount, lock);
    mount->locks.used = true;
    if (!user) {
        user = allocated(malloc(sizeof *user));
        *user = (struct lock_user){.ino = lock->ino, .owner = lock->owner, .whole = lock->whole};
        RB_INSERT(lock_users, &mount->locks.users, user);
    }
    if (!user->holds)
        user->version = own_version_inode(mount, file, lock->ino);
    user->holds = true;
    user->file = file;
    user_record(mount, user);
    return user;
}

static void user_remove(struct mount *mount, struct lock_user *user)
{
    RB_REMOVE(lock_users, &mount->locks.users, user);
    free(user);
    mount->locks.idle_ns = mount->now_ns;
}

/* The call gives back its locks. */
static void user_leave(const struct call *call, struct lock_user *user)
{
    resume_end_locker(call, user->record);
    user_remove(call->mount, user);
}

void lock_users_restore(struct mount *mount, const struct mount_resumption *how)
{
    struct ledger *ledger = mount->resumable.ledger;
    for (uint32_t number = 0; (number = ledger_next(ledger, LEDGER_LOCKERS, number));) {
        const struct locker_record *record = ledger_get(ledger, LEDGER_LOCKERS, number);
        struct lock lock = {.ino = record->ino, .owner = record->owner, .whole = record->whole};
        if (user_find(mount, &lock)) { /* it locked again while it was leaving */
            ledger_drop(ledger, LEDGER_LOCKERS, number);
            continue;
        }
        struct lock_user *user = allocated(malloc(sizeof *user));
        *user = (struct lock_user){.ino = lock.ino,
                                   .owner = lock.owner,
                                   .whole = lock.whole,
                                   .file = record->file,
                                   .version = record->version,
                                   .holds = record->holds,
                                   .record = number};
        RB_INSERT(lock_users, &mount->locks.users, user);
        lock.ino = user->version;
        if (user->holds && !how->same_session)
            how->lose(how->ctx, &lock);
        if (agent_lock_lost(mount->agent, &lock))
            shm_inherit_loss(mount, &lock, how);
    }
}

bool mount_has_lockers(const struct mount *mount)
{
    return !RB_EMPTY(&mount->locks.users);
}

bool lock_needs_flush(const struct mount *mount, int flags)
{
    const struct locks *locks = &mount->locks;
    return locks->used && ((flags & O_ACCMODE) != O_RDONLY || !RB_EMPTY(&locks->users) ||
                           mount->now_ns - locks->idle_ns < IDLE_NS);
}

/* The first that locked this inode. */
static struct lock_user *user_of(struct mount *mount, uint64_t ino)
{
    struct lock_user key = {.ino = ino};
    struct lock_user *user = RB_NFIND(lock_users, &mount->locks.users, &key);
    return user && user->ino == ino ? user : NULL;
}

void lock_users_free(struct mount *mount)
{
    struct lock_user *user;
    while ((user = RB_MIN(lock_users, &mount->locks.users)))
        user_remove(mount, user);
    shm_guards_free(mount);
}

bool lock_refuses(struct mount *mount, uint64_t ino, const struct fuse_file_info *fi)
{
    if (!agent_lock_lost(mount->agent, NULL))
        return false;
    if (shm_refuses_write(mount, ino, fi->fh))
        return true;
    for (struct lock_user *user = user_of(mount, ino); user && user->ino == ino;
         user = RB_NEXT(lock_users, &mount->locks.users, user)) {
        struct lock lock = {.ino = user->version, .owner = user->owner, .whole = user->whole};
        if ((user->file == fi->fh || user->owner == fi->lock_owner) &&
            agent_lock_lost(mount->agent, &lock))
            return true;
    }
    return false;
}

struct locker *lock_list_lockers(struct mount *mount, uint32_t *count)
{
    struct locker *all = NULL;
    struct lock_user *user;
    uint32_t room = 0;
    *count = 0;
    RB_FOREACH(user, lock_users, &mount->locks.users)
    {
        const struct lock lock = {.ino = user->version, .owner = user->owner, .whole = user->whole};
        const bool is_lost = agent_lock_lost(mount->agent, &lock);
        if (!user->holds && !is_lost)
            continue;
        all = grow(all, *count, &room, sizeof *all);
        all[(*count)++] =
            (struct locker){user->ino, user->pid, user->uid, user->whole, user->by_job, is_lost};
    }
    return all;
}

bool lock_is_used(struct mount *mount, uint64_t ino)
{
    return user_of(mount, ino) != NULL;
}

/* --- asking --- */

static struct call *locking(fuse_req_t req, const struct lock *lock, uint32_t flags)
{
    struct call *call = call_new(req, FS_LOCK, lock->ino);
    call->request.op.lock = *lock;
    call->request.op.flags = flags;
    if (call->mount->resumable.ledger) /* the next process would need the request */
        return call;
    /* It may wait for hours, and the request's bytes are not needed. */
    shared_unref(&call->buffer->shared);
    call->buffer = NULL;
    return call;
}

static void reply_lock(struct call *call)
{
    enum err err = call->request.err;
    bool stopped = err == ERR_HELD && call->interrupted && call->opcode == FUSE_SETLKW;
    fuse_reply_err(call->req, stopped ? EINTR : err_errno(err));
    call_end(call);
}

static struct lock lock_from(fuse_ino_t ino, const struct fuse_file_info *fi,
                             const struct flock *flock)
{
    uint64_t first = (uint64_t)flock->l_start;
    return (struct lock){.ino = ino,
                         .owner = fi->lock_owner,
                         .first = first,
                         .last = flock->l_len ? first + (uint64_t)flock->l_len - 1 : LOCK_END,
                         .type = flock->l_type == F_UNLCK   ? LOCK_NONE
                                 : flock->l_type == F_RDLCK ? LOCK_SHARED
                                                            : LOCK_EXCLUSIVE,
                         .pid = (uint32_t)flock->l_pid};
}

static void run_on(struct call *call, uint64_t version, void (*reply)(struct call *call))
{
    call->request.op.ino = call->request.op.lock.ino = version;
    shm_run(call, reply);
}

static void reply_acquired(struct call *call)
{
    struct lock lock = call->request.op.lock;
    lock.ino = call->node;
    struct lock_user *user = user_find(call->mount, &lock);
    if (user)
        user->kept_out = call->kept_out;
    reply_lock(call);
}

static void acquire(struct call *call)
{
    struct fs_op *op = &call->request.op;
    if (call->interrupted) /* while its version was looked for */
        op->flags &= ~(uint32_t)FS_LOCK_WAIT;
    struct lock_user *user = user_note(call->mount, &op->lock, call->file);
    job_fence_identify(call);
    user->pid = op->lock.pid;
    user->uid = call->kernel.uid;
    user->by_job = call->request.by_job;
    call->kept_out = user->kept_out;
    run_on(call, user->version, reply_acquired);
}

static void run_lock(struct call *call)
{
    const struct lock *lock = &call->request.op.lock;
    struct lock_user *user = user_find(call->mount, lock);
    if (lock->type == LOCK_NONE) {
        if (user && lock->first == 0 && lock->last == LOCK_END) {
            user->holds = false;
            user_record(call->mount, user);
        }
        run_on(call, user ? user->version : lock->ino, reply_lock);
    } else if (user && user->holds) {
        acquire(call);
    } else {
        own_version_find(call, call->file, acquire);
    }
}

static void ask(fuse_req_t req, const struct lock *lock, uint64_t file, bool waits)
{
    struct call *call = locking(req, lock, waits ? FS_LOCK_WAIT : 0);
    call->file = file;
    restricted_through(call, file);
    databases_lock(call, run_lock);
}

void op_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *flock,
              int sleep)
{
    struct lock lock = lock_from(ino, fi, flock);
    ask(req, &lock, fi->fh, sleep != 0);
}

void op_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
    struct lock lock = {.ino = ino, .owner = fi->lock_owner, .last = LOCK_END, .whole = true};
    lock.pid = (uint32_t)fuse_req_ctx(req)->pid;
    if (op & LOCK_SH)
        lock.type = LOCK_SHARED;
    else if (op & LOCK_EX)
        lock.type = LOCK_EXCLUSIVE;
    ask(req, &lock, fi->fh, !(op & LOCK_NB));
}

static void reply_found(struct call *call)
{
    const struct lock *found = &call->request.result.lock;
    struct flock flock = {.l_type = F_UNLCK, .l_whence = SEEK_SET};
    if (reply_failed(call))
        return;
    if (found->type != LOCK_NONE) {
        flock.l_type = found->type == LOCK_SHARED ? F_RDLCK : F_WRLCK;
        flock.l_start = (off_t)found->first;
        flock.l_len = found->last > INT64_MAX ? 0 : (off_t)(found->last - found->first + 1);
        flock.l_pid = (pid_t)found->pid;
    }
    fuse_reply_lock(call->req, &flock);
    call_end(call);
}

static void test(struct call *call)
{
    run_on(call, own_version_inode(call->mount, call->file, call->node), reply_found);
}

void op_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *flock)
{
    struct lock lock = lock_from(ino, fi, flock);
    struct call *call = locking(req, &lock, FS_LOCK_TEST);
    call->file = fi->fh;
    restricted_through(call, fi->fh);
    own_version_find(call, fi->fh, test);
}

/* --- closing --- */

static struct call *giving_back(fuse_req_t req, const struct lock_user *user)
{
    struct lock lock = {
        .ino = user->version, .owner = user->owner, .last = LOCK_END, .whole = user->whole};
    struct call *call = locking(req, &lock, 0);
    interrupt_hurry(call);
    return call;
}

static void reply_closed(struct call *call)
{
    fuse_reply_err(call->req, 0); /* what could the program do? */
    call_end(call);
}

/* The same of one that has published, or tried to. */
static void reply_published(struct call *call)
{
    fuse_reply_err(call->req, err_errno(call->failed));
    call_end(call);
}

/* Others are to find what was written when they get the lock. */
static void give_back_published(struct call *call)
{
    struct mount *mount = call->mount;
    struct lock_user key = {.ino = call->node, .owner = call->request.op.lock.owner};
    struct lock_user *user = RB_FIND(lock_users, &mount->locks.users, &key);
    if (!user) {
        reply_published(call);
        return;
    }
    uint64_t version = user->version;
    user_leave(call, user);
    run_on(call, version, reply_published);
}

/* close(2) waits until others can have what it gives back. */
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    struct lock_user key = {.ino = ino, .owner = fi->lock_owner};
    struct lock_user *user = RB_FIND(lock_users, &mount->locks.users, &key);
    struct lock all = {.ino = ino, .owner = fi->lock_owner, .last = LOCK_END};
    if (mount->options.editions) {
        struct call *call = locking(req, &all, 0);
        if (!session_publishes(call, fi, true, give_back_published))
            give_back_published(call);
        return;
    }
    if (mount->options.machine) {
        all.whole = user && user->whole;
        struct call *call = locking(req, &all, 0);
        call->failed = OK;
        if (!closing_makes(call, fi, give_back_published))
            give_back_published(call);
        return;
    }
    if (!mount_hears_opens(mount) || mount->cache.all_open) {
        fuse_reply_err(req, ENOSYS); /* the kernel does without from now on */
    } else if (!user) {
        fuse_reply_err(req, 0);
    } else {
        struct call *call = giving_back(req, user);
        user_leave(call, user);
        shm_run(call, reply_closed);
    }
}

/* Nobody waits for the answer. */
static void release_next(struct call *call)
{
    struct mount *mount = call->mount;
    uint64_t file = call->file;
    struct lock_user *user = user_of(mount, call->node);
    while (user && user->ino == call->node && user->file != file)
        user = RB_NEXT(lock_users, &mount->locks.users, user);
    if (!user || user->ino != call->node) {
        reply_closed(call);
        return;
    }
    uint64_t version = user->version;
    call->request.op.lock =
        (struct lock){.owner = user->owner, .last = LOCK_END, .whole = user->whole};
    user_leave(call, user);
    run_on(call, version, release_next);
}

void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    making_ended(mount, fi->fh);
    const bool publishes = session_closed(mount, fi->fh);
    if (!publishes && (fi->flags & O_ACCMODE) != O_RDONLY && mount->options.closed)
        mount->options.closed(mount->options.ctx, own_version_inode(mount, fi->fh, ino));
    closing_ended(mount, fi->fh);
    judged_closed(mount, fi->fh);
    fetching_ended(mount, fi->fh);
    caches_release(mount, ino, fi->fh);
    if (!user_of(mount, ino)) {
        fuse_reply_err(req, 0);
        return;
    }
    struct lock none = {.ino = ino};
    struct call *call = locking(req, &none, 0);
    call->file = fi->fh;
    release_next(call);
}
