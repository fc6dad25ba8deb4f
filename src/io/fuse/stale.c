/* SPDX-License-Identifier: MIT
 *
 * stale.c: see stale.h.
 */
#include "io/fuse/stale.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/handles.h"
#include "io/fuse/private.h"
#include "io/fuse/replay/replay.h"

#define CLEARED_NS UINT64_C(50000000) /* too short for a thread ID to be used again */

/* --- inodes --- */

static struct ref_identity *identity_of(const struct mount *mount, uint64_t ino)
{
    struct ref *ref = mount->options.shared && ino ? agent_find_ref(mount->agent, ino) : NULL;
    return ref ? &ref->identity : NULL;
}

static bool is_doubted(const struct mount *mount, uint64_t ino)
{
    const struct ref_identity *identity = identity_of(mount, ino);
    return identity && identity->losses != mount->stale.losses;
}

/* Nothing opens a doubted inode, so all its descriptors are stale. */
static bool was_open(const struct mount *mount, uint64_t ino)
{
    return is_doubted(mount, ino) && kernel_is_open(&mount->cache, ino);
}

static bool may_have_been_open(const struct mount *mount, const struct fs_attr *attr)
{
    return was_open(mount, attr->ino) ||
           (mount->cache.all_open && S_ISREG(attr->mode) && is_doubted(mount, attr->ino));
}

uint32_t stale_generation(const struct mount *mount, const struct fs_attr *attr)
{
    const struct ref_identity *identity = identity_of(mount, attr->ino);
    return handle_generation(attr) + (identity ? identity->retired : 0);
}

void stale_ref(struct call *call, const struct fs_attr *attr)
{
    struct mount *mount = call->mount;
    const bool retires = mount->stale.losses && may_have_been_open(mount, attr);
    agent_ref(mount->agent, attr->ino);
    struct ref_identity *identity = identity_of(mount, attr->ino);
    if (!identity)
        return;
    identity->birth = handle_generation(attr);
    if (call->losses != mount->stale.losses) /* its result is of the lost history */
        return;
    identity->retired += retires; /* SL3 */
    identity->losses = mount->stale.losses;
}

/* --- processes: SL5 --- */

static bool is_stale_process(struct mount *mount, uint32_t who)
{
    struct stale_cleared *cleared = &mount->stale.cleared[who % RECENT_CALLERS];
    if (!mount->stale.losses || (cleared->who == who && mount->now_ns < cleared->until_ns))
        return false;
    if (caller_started_before(who, mount->stale.ticks) && !caller_runs(who, JOB_WORKER_NAME))
        return true;
    *cleared = (struct stale_cleared){who, mount->now_ns + CLEARED_NS};
    return false;
}

/* Any process may write a page back, and the opener of its file has passed. */
bool stale_bars(struct call *call)
{
    return !call->kernel.writes_page && is_stale_process(call->mount, call->who);
}

static bool opens_for_stale_writer(struct mount *mount, const struct fuse_in_header *in)
{
    const struct fuse_open_in *open = wire_arguments(mount);
    return in->opcode == FUSE_OPEN && (open->flags & O_ACCMODE) != O_RDONLY &&
           is_stale_process(mount, in->pid);
}

/* --- descriptors: SL1 --- */

static void keep_page(struct mount *mount, const struct fs_op *write)
{
    mount->how.pages_lost = true;
    if (mount->options.keep)
        mount->options.keep(mount->options.ctx, write);
}

static bool is_stale(const struct mount *mount, uint64_t file)
{
    return (file & OPENED_NUMBER) && (file & OPENED_NUMBER) <= mount->stale.files;
}

static bool uses_stale_descriptor(const struct mount *mount, const struct fuse_in_header *in)
{
    const void *arguments = wire_arguments(mount);
    const struct fuse_copy_file_range_in *copy = arguments;
    const struct fuse_setattr_in *set = arguments;
    const struct fuse_getattr_in *get = arguments;
    const struct fuse_lk_in *lock = arguments;
    switch (in->opcode) {
    case FUSE_READ:
    case FUSE_WRITE:
    case FUSE_FSYNC:
    case FUSE_FALLOCATE:
    case FUSE_LSEEK:
    case FUSE_GETLK:
    case FUSE_READDIR:
    case FUSE_READDIRPLUS:
    case FUSE_FSYNCDIR:
        return is_stale(mount, *(const uint64_t *)arguments); /* each begins with it */
    case FUSE_SETLK:
    case FUSE_SETLKW:
        return lock->lk.type != F_UNLCK && is_stale(mount, lock->fh);
    case FUSE_COPY_FILE_RANGE:
        return is_stale(mount, copy->fh_in) || is_stale(mount, copy->fh_out);
    case FUSE_SETATTR:
        return (set->valid & FATTR_FH) && is_stale(mount, set->fh);
    case FUSE_GETATTR:
        return (get->getattr_flags & FUSE_GETATTR_FH) && is_stale(mount, get->fh);
    case FUSE_OPEN: /* SL2. Linux looks the name up again. */
        return is_doubted(mount, place_inode(in->nodeid));
    default:
        return false;
    }
}

static void refuse_request(struct mount *mount, int number)
{
    struct call *call = call_new_raw(mount, FS_GETATTR);
    wire_answer_error(call, number);
    call_end(call);
}

bool stale_refuses(struct mount *mount)
{
    const struct fuse_in_header *in = (const void *)mount->current->data;
    const struct fuse_write_in *write = wire_arguments(mount);
    if (opens_for_stale_writer(mount, in)) {
        refuse_request(mount, EIO);
        return true;
    }
    if (!mount->stale.losses || !uses_stale_descriptor(mount, in))
        return false;
    if (in->opcode == FUSE_WRITE && (write->write_flags & FUSE_WRITE_CACHE))
        keep_page(mount, &(struct fs_op){.code = FS_WRITE,
                                         .ino = place_inode(in->nodeid),
                                         .offset = write->offset,
                                         .value = {(const uint8_t *)(write + 1), write->size}});
    refuse_request(mount, ESTALE);
    return true;
}

/* --- calls --- */

static bool only_unlocks(const struct fs_op *op)
{
    return op->code == FS_LOCK && op->lock.type == LOCK_NONE;
}

bool stale_fails(struct call *call)
{
    if (call->losses == call->mount->stale.losses || only_unlocks(&call->request.op))
        return false;
    call->request.err = ERR_FORKED;
    return true;
}

/* After ESTALE, Linux repeats a call that names a path. That must not happen to a change. */
void stale_answered(struct call *call)
{
    struct request *request = &call->request;
    if (request->err != ERR_FORKED)
        return;
    if (call->kernel.writes_page)
        keep_page(call->mount, &request->op);
    else if (call_only_reads(call))
        request->err = ERR_STALE;
}

static void refuse(struct call *call, enum err err)
{
    call->request.err = err;
    stale_answered(call);
    call_reply(call);
}

/* SL2 */
static void compared(struct request *request)
{
    struct call *call = request->ctx;
    struct mount *mount = call->mount;
    const struct fs_attr attr = request->result.attr;
    struct ref_identity *identity = identity_of(mount, request->op.ino);
    enum err err = call->losses == mount->stale.losses ? request->err : ERR_FORKED;
    request_free(request);
    free(request);
    if (err == OK && identity && identity->birth && identity->birth != handle_generation(&attr))
        err = ERR_STALE;
    if (err == OK && may_have_been_open(mount, &attr))
        err = ERR_STALE;
    if (err != OK) {
        refuse(call, err);
        return;
    }
    if (identity) {
        identity->losses = mount->stale.losses;
        resume_touch(mount, attr.ino);
    }
    call_run(call, call->reply);
}

static void compare(struct call *call, uint64_t ino)
{
    struct request *request = zalloc(sizeof *request);
    request_begin(request);
    request->op = (struct fs_op){.code = FS_GETATTR, .ino = ino, .cred = call->request.op.cred};
    request->done = compared;
    request->ctx = call;
    if (agent_execute(call->mount->agent, request))
        compared(request);
}

/* The others may hold the lock of a page. */
static bool names_inodes(const struct call *call)
{
    return call->opcode == FUSE_LOOKUP || call->opcode == FUSE_READDIRPLUS ||
           call->opcode == FUSE_CREATE || call->opcode == FUSE_TMPFILE;
}

bool stale_delays(struct call *call)
{
    struct mount *mount = call->mount;
    const struct fs_op *op = &call->request.op;
    if (!mount->stale.losses || only_unlocks(op))
        return false;
    const bool has_two = op->code == FS_RENAME || op->code == FS_LINK || op->code == FS_COPY;
    const uint64_t ino = has_two && is_doubted(mount, op->ino2) ? op->ino2 : op->ino;
    if (call->losses != mount->stale.losses) {
        refuse(call, ERR_FORKED);
    } else if (was_open(mount, ino)) {
        refuse(call, ERR_STALE);
    } else if (mount->stale.drops && names_inodes(call)) { /* SL4 */
        call->next = mount->stale.waiting;
        mount->stale.waiting = call;
    } else if (is_doubted(mount, ino)) {
        compare(call, ino);
    } else {
        return false;
    }
    return true;
}

/* --- a loss --- */

struct drop {
    struct kernel_batch batch; /* first */
    struct mount *mount;
};

static void dropped(struct kernel_batch *batch)
{
    struct mount *mount = OWNER(batch, struct drop, batch)->mount;
    struct call *waiting = mount->stale.waiting;
    free(batch->items);
    free(batch);
    INVARIANT(mount->stale.drops > 0);
    if (--mount->stale.drops == 0 && mount->resumable.ledger)
        ledger_facts(mount->resumable.ledger)->has_new_loss = false;
    mount->stale.waiting = NULL;
    for (struct call *call; (call = waiting);) {
        waiting = call->next;
        call_run(call, call->reply);
    }
    mount->cache.ops->busy(&mount->cache, false);
}

static void add_pages(void *ctx, uint64_t ino)
{
    struct drop *drop = ctx;
    const uint64_t nodeid = place_number(drop->mount, &(struct fs_attr){.ino = ino});
    struct kernel_batch *batch = &drop->batch;
    batch->items[batch->count++] = (struct kernel_invalidation){.ino = ino, .listing = true};
    if (nodeid != ino)
        batch->items[batch->count++] = (struct kernel_invalidation){.ino = nodeid, .listing = true};
}

/* SL4 */
static void drop_pages(struct mount *mount)
{
    struct agent_status status;
    struct drop *drop = zalloc(sizeof *drop);
    agent_status(mount->agent, &status);
    drop->mount = mount;
    drop->batch.items = zarray(2 * (status.inodes + 1), sizeof *drop->batch.items);
    drop->batch.done = dropped;
    add_pages(drop, FS_ROOT_INO);
    agent_each(mount->agent, add_pages, drop);
    mount->stale.drops++;
    mount->cache.ops->busy(&mount->cache, true);
    mount->cache.ops->start_batch(&mount->cache, &drop->batch);
}

static void begin_loss(struct mount *mount)
{
    mount->stale.files = mount->locks.files;
    const struct mount_options *options = &mount->options;
    if (!options->is_multi_site || !options->is_multi_site(options->ctx)) /* SL6 */
        mount->stale.ticks = caller_ticks_now();
    memset(mount->stale.cleared, 0, sizeof mount->stale.cleared);
    mount->stale.losses++;
    if (mount->resumable.ledger) {
        struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
        facts->has_new_loss = true;
        facts->stale_files = mount->stale.files;
        facts->loss_ticks = mount->stale.ticks;
        facts->losses = mount->stale.losses;
    }
    for (struct opened *opened = NULL; (opened = opened_next(mount, opened));)
        opened->written = false; /* its close makes no version */
    if (mount->options.editions)
        editions_fork(mount->options.editions);
    if (mount->severed)
        return;
    drop_pages(mount);
    mount_recall_all(mount);
    replay_lose_history(mount);
}

void mount_lose_history(struct mount *mount)
{
    if (mount->options.shared)
        begin_loss(mount);
}

void mount_lose_unsynced(struct mount *mount)
{
    if (!mount->severed)
        replay_lose_history(mount);
}

void stale_inherit(struct mount *mount)
{
    const struct ledger_facts *facts = ledger_facts(mount->resumable.ledger);
    mount->stale.files = facts->stale_files;
    mount->stale.ticks = facts->loss_ticks;
    mount->stale.losses = facts->losses;
    mount->stale.resumes = facts->has_new_loss && mount->options.shared;
    if (mount->stale.resumes)
        begin_loss(mount);
}
