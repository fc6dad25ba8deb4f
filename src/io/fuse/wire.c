/* SPDX-License-Identifier: MIT
 *
 * wire.c: what libfuse 3.14 does not know of the kernel's protocol.
 *
 * libfuse decodes requests and encodes answers. Three things go past it:
 *   - flags of the answer to FUSE_INIT that it has no name for, FUSE_HANDLE_KILLPRIV_V2 above all:
 * without it the kernel asks for the attribute security.capability before every write(2);
 *   - FUSE_TMPFILE, FUSE_STATX and FUSE_SYNCFS, which are newer than it, and answers to questions
 *   of
 *     settled.c;
 *   - reading: the bytes are read straight into the buffer from which the log will write them.
 */
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/closing.h"
#include "io/fuse/handles.h"
#include "io/fuse/notifier.h"
#include "io/fuse/private.h"
#include "io/os/process.h"

/* Linux passes sync(2) and syncfs(2) to a mount of root that sets bit 44 of the flags. */
#define SYNCFS_MINOR 47u
#define INIT2_SYNCFS (1u << 12)

#define STATX_BITS_BASIC 0x7ffu
#define STATX_BITS_BTIME 0x800u

struct wire_time {
    int64_t seconds;
    uint32_t nanoseconds;
    int32_t reserved;
};

struct wire_statx_out {
    uint64_t attr_valid;
    uint32_t attr_valid_nsec;
    uint32_t flags;
    uint64_t spare[2];
    uint32_t mask;
    uint32_t blksize;
    uint64_t attributes;
    uint32_t nlink, uid, gid;
    uint16_t mode, spare0;
    uint64_t ino, size, blocks, attributes_mask;
    struct wire_time atime, btime, ctime, mtime;
    uint32_t rdev_major, rdev_minor, dev_major, dev_minor;
    uint64_t spare2[14];
};

STATIC_ASSERT(sizeof(struct wire_statx_out) == 288, "the kernel's struct fuse_statx_out");

struct wire_created {
    struct fuse_entry_out entry;
    struct fuse_open_out open;
};

const void *wire_arguments(const struct mount *mount)
{
    return mount->current->data + sizeof(struct fuse_in_header);
}

/* --- answers without libfuse --- */

/* False when the kernel did not take it. Ends the call. */
static bool answer(struct call *call, void *body, size_t size)
{
    enum err err = call->request.err;
    struct fuse_out_header out = {.unique = call->unique, .error = -err_errno(err)};
    struct iovec iov[2] = {{&out, sizeof out}, {body, err == OK ? size : 0}};
    out.len = (uint32_t)(sizeof out + iov[1].iov_len);
    bool taken = resume_reply(call->mount, iov, iov[1].iov_len ? 2 : 1) >= 0;
    call_end(call);
    return taken;
}

void wire_answer_error(struct call *call, int number)
{
    struct fuse_out_header out = {.len = sizeof out, .error = -number, .unique = call->unique};
    if (call->req) {
        fuse_reply_err(call->req, number);
        call->req = NULL;
    } else {
        ssize_t taken = resume_reply(call->mount, &(struct iovec){&out, sizeof out}, 1);
        (void)taken; /* nobody waits any more */
    }
}

static void reply_tmpfile(struct call *call)
{
    struct mount *mount = call->mount;
    struct wire_created out = {
        .entry = {.entry_valid = (uint64_t)shared_or(mount, FOREVER_S)},
        .open = {.open_flags = shared_open_flags(mount), .fh = opened_number(mount, call->opens)},
    };
    uint64_t ino = call->request.result.attr.ino;
    bool made = call->request.err == OK;
    if (made) {
        out.entry.nodeid = ino;
        stale_ref(call, &call->request.result.attr);
        out.entry.generation = stale_generation(mount, &call->request.result.attr);
        attr_to_wire(mount->narrow, &call->request.result.attr, &out.entry.attr);
        struct fuse_file_info fi = {.fh = out.open.fh, .flags = call->opens, .noflush = 1};
        if (mount->options.shared)
            kernel_told(&call->kernel, &call->request.result.attr);
        caches_opened(mount, ino, &fi);
        out.open.fh = fi.fh;
        making_begun(mount, out.open.fh, ino);
        session_made(call, &fi);
        closing_begun(mount, &fi, ino, call->who);
        out.open.open_flags &= fi.noflush ? UINT32_MAX : ~(uint32_t)FOPEN_NOFLUSH;
        out.entry.attr_valid = (uint64_t)change_keep(call, &call->request.result.attr);
    }
    if (!answer(call, &out, sizeof out) && made) {
        mount->status.forgotten_replies++;
        making_ended(mount, out.open.fh);
        session_closed(mount, out.open.fh);
        closing_ended(mount, out.open.fh);
        caches_release(mount, ino, out.open.fh);
        agent_forget(mount->agent, ino, 1);
    }
}

static void do_tmpfile(struct mount *mount)
{
    const struct fuse_create_in *in = wire_arguments(mount);
    struct call *call = call_new_raw(mount, FS_TMPFILE);
    call->request.op.new_ino = agent_new_ino(mount->agent);
    call->request.op.mode = in->mode;
    call->request.op.umask = in->umask;
    call->opens = (int)in->flags;
    call_run(call, reply_tmpfile);
}

static struct wire_time to_wire_time(uint64_t seconds, uint32_t nanoseconds)
{
    return (struct wire_time){.seconds = (int64_t)seconds, .nanoseconds = nanoseconds};
}

static uint32_t nanoseconds_of(double seconds)
{
    return (uint32_t)((seconds - (double)(uint64_t)seconds) * 1e9);
}

static struct wire_statx_out statx_of(const struct fs_attr *attr, uint64_t number, double keep)
{
    struct fuse_attr a;
    attr_to_wire(NULL, attr, &a);
    int64_t btime = attr->btime / 1000000000, rest = attr->btime % 1000000000;
    return (struct wire_statx_out){
        .attr_valid = (uint64_t)keep,
        .attr_valid_nsec = nanoseconds_of(keep),
        .mask = STATX_BITS_BASIC | STATX_BITS_BTIME,
        .blksize = a.blksize,
        .nlink = a.nlink,
        .uid = a.uid,
        .gid = a.gid,
        .mode = (uint16_t)a.mode,
        .ino = number,
        .size = a.size,
        .blocks = a.blocks,
        .atime = to_wire_time(a.atime, a.atimensec),
        .mtime = to_wire_time(a.mtime, a.mtimensec),
        .ctime = to_wire_time(a.ctime, a.ctimensec),
        .btime = {.seconds = rest < 0 ? btime - 1 : btime,
                  .nanoseconds = (uint32_t)(rest < 0 ? rest + 1000000000 : rest)},
        .rdev_major = major(attr->rdev),
        .rdev_minor = minor(attr->rdev),
    };
}

static void reply_statx(struct call *call)
{
    const struct fs_attr *attr = &call->request.result.attr;
    if (call->request.err == OK)
        shared_looked(call);
    const uint64_t number = narrow_inode(call->mount->narrow, own_version_number(call));
    struct wire_statx_out out = statx_of(attr, number, change_keep(call, attr));
    answer(call, &out, sizeof out);
}

void wire_answer_attr(struct call *call, const struct fs_attr *attr)
{
    struct stat st;
    struct wire_statx_out body = statx_of(attr, narrow_inode(call->mount->narrow, attr->ino), 0);
    struct fuse_out_header out = {.len = sizeof out + sizeof body, .unique = call->unique};
    struct iovec iov[2] = {{&out, sizeof out}, {&body, sizeof body}};
    fs_stat(attr, &st);
    st.st_ino = body.ino;
    if (call->req) {
        fuse_reply_attr(call->req, &st, 0);
        call->req = NULL;
    } else {
        ssize_t taken = resume_reply(call->mount, iov, 2);
        (void)taken; /* nobody waits any more */
    }
}

static bool write_reply(int device, uint64_t unique, void *body, size_t size)
{
    struct fuse_out_header out = {.len = (uint32_t)(sizeof out + size), .unique = unique};
    return writev(device, (struct iovec[]){{&out, sizeof out}, {body, size}}, 2) >= 0;
}

bool wire_show_root(int device, const struct fuse_in_header *in, const struct ledger_facts *facts)
{
    const struct fs_attr root = attr_load(&facts->root);
    if (!root.ino || place_inode(in->nodeid) != root.ino)
        return false;
    const uint64_t total = facts->space.total / PAGE_BYTES;
    const uint64_t available = facts->space.available / PAGE_BYTES;
    struct wire_statx_out statx =
        statx_of(&root, facts->root_number ? facts->root_number : root.ino, 0);
    struct fuse_attr_out attr = {0};
    struct fuse_statfs_out space = {{.blocks = total,
                                     .bfree = available,
                                     .bavail = available,
                                     .files = total,
                                     .ffree = available,
                                     .bsize = PAGE_BYTES,
                                     .namelen = FS_NAME_MAX,
                                     .frsize = PAGE_BYTES}};
    attr_to_wire(NULL, &root, &attr.attr);
    attr.attr.ino = statx.ino;
    switch (in->opcode) {
    case FUSE_GETATTR:
        return write_reply(device, in->unique, &attr, sizeof attr);
    case OPCODE_STATX:
        return write_reply(device, in->unique, &statx, sizeof statx);
    case FUSE_STATFS:
        return write_reply(device, in->unique, &space, sizeof space);
    default:
        return false;
    }
}

static void run_statx(struct call *call)
{
    call_run(call, reply_statx);
}

static void describe_statx(struct call *call)
{
    interrupt_spare_root(call);
    own_version_describe(call, NULL, run_statx);
}

static void do_statx(struct mount *mount)
{
    caches_pass(call_new_raw(mount, FS_GETATTR), describe_statx);
}

static void reply_raw_status(struct call *call)
{
    answer(call, NULL, 0);
}

/* --- asking the kernel for what it holds --- */

int wire_invalidate_on(int device, uint64_t ino, int64_t offset)
{
    struct fuse_notify_inval_inode_out body = {.ino = ino, .off = offset};
    struct fuse_out_header out = {.len = sizeof out + sizeof body,
                                  .error = FUSE_NOTIFY_INVAL_INODE};
    struct iovec iov[2] = {{&out, sizeof out}, {&body, sizeof body}};
    return writev(device, iov, 2) < 0 ? errno : 0;
}

int wire_invalidate(struct mount *mount, uint64_t ino, int64_t offset)
{
    return wire_invalidate_on(mount->fd, ino, offset);
}

void wire_attributes_changed(struct mount *mount, uint64_t ino)
{
    wire_invalidate(mount, ino, -1); /* which may not know it any more */
}

struct blocking {
    int device;
    void (*run)(struct env_wait *wait);
    struct env_wait *wait;
};

static void *block(void *argument)
{
    const struct blocking *blocking = argument;
    if (unshare(CLONE_FILES) == 0)
        process_keep_only(&blocking->device, 1);
    blocking->run(blocking->wait);
    return NULL;
}

/* Such a thread outlives even SIGKILL, until the next process replies. With a descriptor table of
 * its own, it does not keep the files open that the next process waits for. */
void wire_blocking(struct mount *mount, void (*run)(struct env_wait *wait), struct env_wait *wait)
{
    struct blocking blocking = {mount->fd, run, wait};
    pthread_t thread;
    if (mount->options.keeping && pthread_create(&thread, NULL, block, &blocking) == 0)
        pthread_join(thread, NULL);
    else
        run(wait);
}

/* A question that the kernel may ask us something for, before it has an answer. */
struct asking {
    struct env_wait wait; /* first */
    struct call *call;
    int64_t offset; /* of wire_invalidate */
    void (*done)(struct call *call);
};

static void invalidate(struct env_wait *wait)
{
    const struct asking *asking = (struct asking *)(void *)wait;
    wire_invalidate(asking->call->mount, asking->call->request.op.ino, asking->offset);
}

static void ask_kernel(struct env_wait *wait)
{
    wire_blocking(((struct asking *)(void *)wait)->call->mount, invalidate, wait);
}

static void asking_done(struct env_wait *wait)
{
    struct asking asking = *(struct asking *)(void *)wait;
    free(wait);
    asking.done(asking.call);
}

static void ask_later(struct call *call, int64_t offset, void (*done)(struct call *call))
{
    struct asking *asking = allocated(malloc(sizeof *asking));
    *asking = (struct asking){
        .wait = {.run = ask_kernel, .done = asking_done},
        .call = call,
        .offset = offset,
        .done = done,
    };
    env_uv_wait(call->mount->env, &asking->wait);
}

void wire_attributes_changed_later(struct call *call)
{
    ask_later(call, -1, call_end);
}

struct dropping {
    struct notifier_job job;
    struct call *call;
    void (*done)(struct call *call);
};

static void dropped(struct notifier_job *job)
{
    const struct dropping dropping = *OWNER(job, struct dropping, job);
    free(OWNER(job, struct dropping, job));
    if (dropping.job.error && dropping.job.error != ENOENT) /* the notifier is gone */
        ask_later(dropping.call, 0, dropping.done);
    else
        dropping.done(dropping.call);
}

/* What goes wrong shows at the next fsync. A transaction's process is killed with its command, and
 * has no successor that would answer the writes for which a thread waits: see notifier.h. */
void wire_write_back(struct call *call, void (*flushed)(struct call *call))
{
    if (!call->mount->options.transacts || notifier_ensure(call->mount) != 0) {
        ask_later(call, 0, flushed);
        return;
    }
    struct dropping *dropping = allocated(malloc(sizeof *dropping));
    *dropping = (struct dropping){
        {.task = NOTIFIER_DROP, .ino = call->request.op.ino, .done = dropped}, call, flushed};
    notifier_run(call->mount->notifier, &dropping->job);
}

int wire_question(struct mount *mount, uint64_t ino, uint64_t question)
{
    struct fuse_notify_retrieve_out body = {.notify_unique = question, .nodeid = ino};
    struct fuse_out_header out = {.len = sizeof out + sizeof body, .error = FUSE_NOTIFY_RETRIEVE};
    struct iovec iov[2] = {{&out, sizeof out}, {&body, sizeof body}};
    return writev(mount->fd, iov, 2) < 0 ? errno : 0;
}

/* --- requests --- */

void wire_dispatch(struct mount *mount, size_t size)
{
    const struct fuse_in_header *in = (const void *)mount->current->data;
    struct fuse_buf buf = {.mem = mount->current->data, .size = size};
    INVARIANT(size >= sizeof *in);
    mount->status.messages++;
    change_heard(mount, in);
    if (replay_gate(mount) || stale_refuses(mount))
        return;
    resume_request(mount);
    if (!own_version_admit(mount)) {
        struct call *call = call_new_raw(mount, FS_OPEN);
        call->request.err = ERR_STALE;
        reply_raw_status(call);
        return;
    }
    switch (in->opcode) {
    case FUSE_TMPFILE:
        do_tmpfile(mount);
        break;
    case OPCODE_STATX:
        do_statx(mount);
        break;
    case FUSE_INTERRUPT:
        interrupt_request(mount, ((const struct fuse_interrupt_in *)wire_arguments(mount))->unique);
        break;
    case FUSE_FLUSH:
        interrupts_watch(mount);
        fuse_session_process_buf(mount->session, &buf);
        break;
    case FUSE_NOTIFY_REPLY:
        settled_heard(mount, in->unique);
        break;
    case FUSE_SYNCFS:
        call_sync(call_new_raw(mount, FS_GETATTR), reply_raw_status);
        break;
    default:
        fuse_session_process_buf(mount->session, &buf);
    }
    resume_dispatched(mount);
}

ssize_t wire_read(int fd, void *buf, size_t len, void *userdata)
{
    (void)userdata;
    return read(fd, buf, len);
}

/* Adds to the answer to FUSE_INIT. */
static void complete_init(struct mount *mount, struct fuse_init_out *out)
{
    const struct fuse_init_in *in = wire_arguments(mount);
    if (in->flags & FUSE_HANDLE_KILLPRIV_V2) {
        out->flags |= FUSE_HANDLE_KILLPRIV_V2;
        out->flags &= ~(uint32_t)FUSE_HANDLE_KILLPRIV;
        mount->kill_priv = true;
    }
    out->flags |= in->flags & FUSE_PARALLEL_DIROPS; /* or a lookup waits for another's answer */
    out->flags |= in->flags & handle_flags(mount);
    out->flags |= in->flags & FUSE_SETXATTR_EXT;
    mount->kill_acl = in->flags & FUSE_SETXATTR_EXT;
    callers_init(mount, in, out);
    if (mount->options.shared)
        shared_init(mount, in, out);
    if (in->minor >= SYNCFS_MINOR && (in->flags2 & INIT2_SYNCFS) && !mount->options.read_only) {
        out->flags |= FUSE_INIT_EXT;
        out->flags2 |= INIT2_SYNCFS;
    }
    resume_note_init(mount, out);
    mount->started = true;
}

ssize_t wire_writev(int fd, struct iovec *iov, int count, void *userdata)
{
    struct mount *mount = userdata;
    if (!mount->started && count >= 2 && iov[1].iov_len >= sizeof(struct fuse_init_out) &&
        ((const struct fuse_in_header *)(const void *)mount->current->data)->opcode == FUSE_INIT)
        complete_init(mount, iov[1].iov_base);
    INVARIANT(fd == mount->fd);
    return resume_reply(mount, iov, count);
}
