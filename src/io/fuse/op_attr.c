/* SPDX-License-Identifier: MIT
 *
 * op_attr.c: looking up, attributes, forgetting.
 */
#include <errno.h>

#include "core/fs/quota.h"
#include "core/replica/lax_reads.h"
#include "io/fuse/earlier.h"
#include "io/fuse/handles.h"
#include "io/fuse/private.h"

static int64_t from_timespec(struct timespec t)
{
    /* Beyond the years 1678 to 2262 nanoseconds do not fit. */
    if (t.tv_sec > INT64_MAX / 1000000000 - 1)
        return INT64_MAX;
    if (t.tv_sec < INT64_MIN / 1000000000 + 1)
        return INT64_MIN;
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

static void reply_lookup(struct call *call)
{
    session_looked(call);
    if (call->mount->options.shared)
        kernel_looked(&call->kernel);
    /* Inode 0: the kernel remembers that the name is not there. */
    struct fuse_entry_param none = {0};
    if (call->request.err == ERR_NOENT)
        none.entry_timeout = caches_name(call, call->request.op.name, NULL);
    if (none.entry_timeout == 0) {
        reply_entry(call);
        return;
    }
    fuse_reply_entry(call->req, &none);
    call_end(call);
}

static void found_pinned(struct call *call)
{
    struct request *request = &call->request;
    request->op.code = FS_LOOKUP;
    request->op.ino = call->node;
    call_name(call, (const char *)call->buffer->data + sizeof(struct fuse_in_header));
    request->keep_ns = 0;
    if (request->err == ERR_STALE)
        request->err = ERR_NOENT;
    reply_lookup(call);
}

/* See reply_create_or_open in op_names.c. */
static void looked_up(struct call *call)
{
    struct request *request = &call->request;
    const uint64_t pinned = request->err == ERR_NOENT ? kernel_pinned(&call->kernel) : 0;
    if (!pinned) {
        earlier_looked_up(call, reply_lookup);
        return;
    }
    request_again(request);
    request->op = (struct fs_op){.code = FS_GETATTR, .ino = pinned, .cred = request->op.cred};
    call_run(call, found_pinned);
}

void op_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (handle_looks(req, parent, name) || caches_lookup(req, name))
        return;
    struct call *call = call_new(req, FS_LOOKUP, parent);
    call_name(call, name);
    if (call->mount->cache.options.leases && !call->mount->options.editions)
        call->request.op.flags |= FS_LOOKUP_ENTRY_SUFFICES;
    overlay_look_up(call, looked_up);
}

static void forget(struct mount *mount, uint64_t ino, uint64_t count)
{
    if (!ino) /* a ghost: replay/gate.c */
        return;
    overlay_forgotten(mount, ino, count);
    agent_forget(mount->agent, ino, count);
}

void op_forget(fuse_req_t req, fuse_ino_t ino, uint64_t count)
{
    forget(fuse_req_userdata(req), place_inode(ino), count);
    fuse_reply_none(req);
}

void op_forget_multi(fuse_req_t req, size_t count, struct fuse_forget_data *forgets)
{
    struct mount *mount = fuse_req_userdata(req);
    for (size_t i = 0; i < count; i++)
        forget(mount, place_inode(forgets[i].ino), forgets[i].nlookup);
    fuse_reply_none(req);
}

static void run_getattr(struct call *call)
{
    call_run(call, reply_attr);
}

static void describe_by_name(struct call *call)
{
    interrupt_spare_root(call);
    own_version_describe(call, NULL, run_getattr);
}

void op_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct call *call = call_new(req, FS_GETATTR, ino);
    call->kernel.cached = fi && ((fi->fh & OPENED_CACHED) || call->mount->cache.all_open);
    if (fi) /* never a directory */
        own_version_describe(call, fi, run_getattr);
    else
        caches_pass(call, describe_by_name);
}

static const struct {
    int fuse;
    uint32_t fs;
} set_bits[] = {
    {FUSE_SET_ATTR_MODE, FS_SET_MODE},
    {FUSE_SET_ATTR_UID, FS_SET_UID},
    {FUSE_SET_ATTR_GID, FS_SET_GID},
    {FUSE_SET_ATTR_SIZE, FS_SET_SIZE},
    {FUSE_SET_ATTR_ATIME, FS_SET_ATIME},
    {FUSE_SET_ATTR_MTIME, FS_SET_MTIME},
    {FUSE_SET_ATTR_CTIME, FS_SET_CTIME},
    {FUSE_SET_ATTR_ATIME_NOW, FS_SET_ATIME_NOW},
    {FUSE_SET_ATTR_MTIME_NOW, FS_SET_MTIME_NOW},
};

static uint32_t set_from_fuse(int to_set)
{
    uint32_t set = 0;
    for (size_t i = 0; i < sizeof set_bits / sizeof *set_bits; i++)
        if (to_set & set_bits[i].fuse)
            set |= set_bits[i].fs;
    if (set & FS_SET_ATIME_NOW)
        set &= ~(uint32_t)FS_SET_ATIME;
    if (set & FS_SET_MTIME_NOW)
        set &= ~(uint32_t)FS_SET_MTIME;
    return set;
}

void op_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int to_set,
                struct fuse_file_info *fi)
{
    if ((to_set & FUSE_SET_ATTR_SIZE) && refuse_change(req, ino, fi))
        return;
    struct call *call = call_new(req, FS_SETATTR, ino);
    struct fs_op *op = &call->request.op;
    const struct fuse_setattr_in *in = wire_arguments(call->mount);
    op->set = set_from_fuse(to_set);
    /* Without its write-back cache the kernel leaves a truncation's time to us, also if the size
     * stays. */
    if (call->mount->options.shared && (op->set & FS_SET_SIZE) && !(op->set & FS_SET_MTIME))
        op->set |= FS_SET_MTIME_NOW;
    op->attr.mode = st->st_mode;
    op->attr.uid = st->st_uid;
    op->attr.gid = st->st_gid;
    op->attr.size = (uint64_t)st->st_size;
    op->attr.atime = from_timespec(st->st_atim);
    op->attr.mtime = from_timespec(st->st_mtim);
    op->attr.ctime = from_timespec(st->st_ctim);
    /* The kernel says when set-id bits go: on any change of owner, and on truncation without the
     * right to keep them. */
    op->cred.cap_fsetid =
        call->mount->kill_priv ? !(in->valid & FATTR_KILL_SUIDGID) : op->cred.uid == 0;
    session_through(call, fi);
    opened_change(call, fi, reply_attr);
}

/* `report`: of the directory's limit, or NULL. */
static void reply_space(struct mount *mount, fuse_req_t req, const struct quota_report *report)
{
    struct env_space space = resume_space(mount);
    if (report && (report->least_bytes || report->left_bytes != UINT64_MAX)) {
        uint64_t left = report->left_bytes;
        space.total = report->least_bytes ? report->least_bytes : space.total;
        space.available = left < space.available ? left : space.available;
    }
    uint64_t available = space.available / PAGE_BYTES, total = space.total / PAGE_BYTES;
    struct statvfs out = {
        .f_bsize = PAGE_BYTES,
        .f_frsize = PAGE_BYTES,
        .f_blocks = total,
        .f_bfree = available,
        .f_bavail = available,
        .f_namemax = FS_NAME_MAX,
    };
    /* Without a quota inodes have no limit. Btrfs says that with zeros, too. */
    if (report && report->least_files) {
        out.f_files = report->least_files;
        out.f_ffree = out.f_favail = report->left_files;
    }
    fuse_reply_statfs(req, &out);
}

void reply_whole_space(struct call *call)
{
    reply_space(call->mount, call->req, NULL);
    call->req = NULL;
}

static void reply_limited(struct call *call)
{
    struct quota_report report;
    bool limited = call->request.err == OK && quota_read(call->request.result.value, &report);
    reply_space(call->mount, call->req, limited ? &report : NULL);
    call_end(call);
}

static void reply_synced(struct call *call)
{
    if (reply_failed(call))
        return;
    reply_space(call->mount, call->req, NULL);
    call_end(call);
}

/* Linux ends a FUSE mount without asking it. But umount(8) calls statfs(2) first, unless it is
 * going to run our helper, so that is the last moment to make it wait for the changes. */
static bool syncs_for_umount(fuse_req_t req, fuse_ino_t ino)
{
    const struct mount *mount = fuse_req_userdata(req);
    if (!mount->options.shared || mount->options.read_only ||
        !caller_runs((uint32_t)fuse_req_ctx(req)->pid, "umount"))
        return false;
    struct call *call = call_new(req, FS_GETATTR, ino);
    call->request.target = (struct sync_target){.peeks = true};
    call_sync(call, reply_synced);
    return true;
}

static bool may_have_quotas(const struct mount *mount)
{
    const struct mount_options *options = &mount->options;
    return mount->has_set_quota || (options->has_quotas && options->has_quotas(options->ctx));
}

/* df(1) shows the tightest quota above a directory. Without a word it looks at the roots of all
 * mounts, and must not wait for a cell that is out of reach. */
void op_statfs(fuse_req_t req, fuse_ino_t ino)
{
    if (syncs_for_umount(req, ino))
        return;
    if (place_inode(ino) == FS_ROOT_INO && !may_have_quotas(fuse_req_userdata(req))) {
        reply_space(fuse_req_userdata(req), req, NULL);
        return;
    }
    struct call *call = call_new(req, FS_GETXATTR, ino);
    call_name(call, QUOTA_ATTRIBUTE);
    interrupt_spare_root(call);
    call_run(call, reply_limited);
}
