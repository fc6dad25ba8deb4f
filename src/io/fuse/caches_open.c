/* SPDX-License-Identifier: MIT
 *
 * caches_open.c: the flags and handles of open files and directories; see caches.h.
 */
#include <errno.h>
#include <fcntl.h>

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/private.h"

void caches_opened(struct mount *mount, uint64_t ino, struct fuse_file_info *fi)
{
    const int access = fi->flags & O_ACCMODE;
    if (!mount->options.shared)
        return;
    INVARIANT(!(fi->fh & OPENED_CACHED));
    const enum kernel_open how =
        access == O_WRONLY ? KERNEL_OPEN_DIRECT : kernel_open_readable(&mount->cache, ino);
    if (how != KERNEL_OPEN_DIRECT) {
        fi->fh |= OPENED_CACHED;
        fi->keep_cache = how == KERNEL_OPEN_CACHED;
    }
    kernel_watch(&mount->cache, place_inode(ino), fi->fh, access == O_RDWR);
    programs_opened(mount, ino, fi->fh);
}

void caches_release(struct mount *mount, uint64_t ino, uint64_t file)
{
    programs_released(mount, file);
    kernel_unwatch(&mount->cache, file);
    if (!kernel_may_be_dirty(&mount->cache, ino))
        twins_forget(&mount->order.twins, ino);
    if (file & OPENED_CACHED)
        kernel_release_cached(&mount->cache, ino);
}

/* After a failed round the file is read with direct I/O, which reports the cause if it lasts. */
static void answer_open(fuse_req_t req, uint64_t ino, int flags, bool cached)
{
    struct mount *mount = fuse_req_userdata(req);
    struct fuse_file_info fi = {.flags = flags};
    struct ref_note *note = agent_note(mount->agent, ino);
    const bool cold = cached && note && !note->paged;
    if (note)
        note->paged = cached;
    shared_opened(mount, &fi);
    if (cached) {
        fi.fh |= OPENED_CACHED;
        fi.direct_io = 0;
        fi.keep_cache = 1;
        programs_opened(mount, ino, fi.fh);
    } else {
        kernel_release_cached(&mount->cache, ino);
        caches_opened(mount, ino, &fi);
    }
    if (fuse_reply_open(req, &fi) != 0)
        caches_release(mount, ino, fi.fh);
    else if (cold)
        siblings_opened(mount, ino);
}

static void reply_open(struct call *call)
{
    answer_open(call->req, call->request.op.ino, call->opens, call->request.err == OK);
    call_end(call);
}

bool caches_open(struct fuse_req *req, uint64_t ino, const struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    const enum kernel_open how =
        kernel_open(&mount->cache, ino, (fi->flags & (O_ACCMODE | O_DIRECT)) == O_RDONLY);
    if (how == KERNEL_OPEN_NEEDLESS) {
        fuse_reply_err(req, ENOSYS);
    } else if (how == KERNEL_OPEN_CACHED) {
        answer_open(req, ino, fi->flags, true);
    } else if (how == KERNEL_OPEN_STALE) {
        struct call *call = call_new(req, FS_GETATTR, ino);
        call->opens = fi->flags;
        call->reply = reply_open;
        kernel_hold_open(&call->kernel);
    }
    return how != KERNEL_OPEN_DIRECT;
}

void caches_opendir(struct fuse_req *req, uint64_t nodeid, struct fuse_file_info *fi,
                    bool permitted)
{
    struct mount *mount = fuse_req_userdata(req);
    fi->keep_cache = 1;
    fi->fh = opened_number(mount, 0) & OPENED_NUMBER; /* for its fsync */
    fi->fh |= permitted ? OPENED_PERMITTED : 0;
    if (kernel_open_listing(&mount->cache, nodeid)) {
        fi->cache_readdir = 1;
        fi->fh |= OPENED_CACHED;
    }
    replay_directory_opened(mount, place_inode(nodeid));
    if (fuse_reply_open(req, fi) != 0)
        caches_releasedir(mount, nodeid, fi->fh);
}

void caches_releasedir(struct mount *mount, uint64_t nodeid, uint64_t file)
{
    replay_directory_closed(mount, place_inode(nodeid));
    if (file & OPENED_CACHED)
        kernel_release_listing(&mount->cache, nodeid);
}

void caches_inherit_open(struct mount *mount, uint64_t nodeid, uint64_t file, bool is_dir)
{
    if (is_dir) {
        replay_directory_opened(mount, place_inode(nodeid));
        if (file & OPENED_CACHED)
            kernel_inherit_listing(&mount->cache, nodeid);
        return;
    }
    programs_opened(mount, nodeid, file);
    if (file & OPENED_CACHED)
        kernel_inherit_cached(&mount->cache, nodeid);
    kernel_watch(&mount->cache, place_inode(nodeid), file, true); /* it may be mapped */
    kernel_fills_pages(&mount->cache, place_inode(nodeid));
}
