/* SPDX-License-Identifier: MIT
 *
 * shared.c: a volume that other machines change too.
 *
 * This describes page-cache = off; core/client/kernel says what `on` adds.
 *
 * The kernel keeps no names, and attributes only for as long as the agent promises them.
 * Files are read and written past the kernel's pages (FOPEN_DIRECT_IO), so each read(2) and
 * write(2) is an operation of the volume, or several when it is longer than FS_IO_MAX, and what the
 * volume promises of operations is what programs get. (Where the kernel refuses requests of
 * shared_pages, one of FS_IO_MAX is two if its buffer does not begin with a page.) An append
 * (O_APPEND) is placed where the file ends when it is carried out, whatever the kernel thinks.
 * Times are those of whoever executes.
 *
 * What a program may rely on besides:
 *   mmap     MAP_PRIVATE and MAP_SHARED work. On one machine a mapping and read(2), write(2) see
 *            each other's bytes, and mappings share pages. Stores reach other machines at msync(2),
 *            munmap(2), or when the kernel writes back by itself (some 30 s). What others write is
 *            seen in pages that are not there yet, and in all when the file's attributes have been
 *            asked for since (stat(2), a poll): the kernel then drops pages of a file whose time
 *            or size is another (FUSE_AUTO_INVAL_DATA), which is why times differ for each write.
 *   locks    flock(2) and fcntl(2) hold among the programs of all machines; see op_lock.c.
 *   atime    is not kept by reads: it would make each a write.
 *
 * With options.expire_ms the kernel keeps names, attributes and data by itself for so long, reads
 * and writes go through its pages, and nobody calls anything back: others' changes are seen late.
 *
 * A kernel before 6.6 cannot map a file shared that is read past its pages. There, files are read
 * and written through them, under FUSE_AUTO_INVAL_DATA: each read(2) asks for the attributes first
 * and drops what is old. The difference: a program may see a write of another program on its own
 * machine while that is still under way, a moment before anybody else can; an append across the end
 * of a page may be sent in two pieces, between which others may append; the kernel reads ahead; and
 * a read may miss what another machine has just written, when other programs here ask about the
 * file at that moment (caches.h). page-cache = on prevents that: pages.c, PG6.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "io/fuse/closing.h"
#include "io/fuse/earlier.h"
#include "io/fuse/fetching.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

/* From protocol 7.39 on; bit 36 of the flags. */
#define INIT2_DIRECT_IO_ALLOW_MMAP (1u << 4)

double shared_or(const struct mount *mount, double seconds)
{
    uint64_t expire_ns = mount->options.expire_ms * UINT64_C(1000000);
    if (!mount->options.shared)
        return seconds;
    return expire_ns ? (double)(expire_ns - KERNEL_MARGIN_NS) / 1e9 : 0;
}

uint32_t shared_pages(void)
{
    return FS_IO_MAX / (uint32_t)getpagesize() + 1;
}

void shared_init(struct mount *mount, const struct fuse_init_in *in, struct fuse_init_out *out)
{
    if (out->flags & FUSE_MAX_PAGES)
        out->max_pages = (uint16_t)shared_pages();
    if (mount->options.through_pages || mount->options.expire_ms || !(in->flags & FUSE_INIT_EXT) ||
        !(in->flags2 & INIT2_DIRECT_IO_ALLOW_MMAP))
        return;
    out->flags |= FUSE_INIT_EXT;
    out->flags2 |= INIT2_DIRECT_IO_ALLOW_MMAP;
    mount->direct = mount->cache.options.direct = true;
}

uint32_t shared_open_flags(const struct mount *mount)
{
    uint32_t flags = mount->direct ? FOPEN_DIRECT_IO : FOPEN_KEEP_CACHE;
    return mount->locks.used ? flags : flags | FOPEN_NOFLUSH;
}

void shared_opened(struct mount *mount, struct fuse_file_info *fi)
{
    fi->direct_io = mount->direct;
    fi->keep_cache = !mount->direct;
    fi->noflush = !lock_needs_flush(mount, fi->flags);
    fi->fh = opened_number(mount, fi->flags);
}

/* Linux serialises the writes to a file unless it is told otherwise, for which libfuse 3.14 has no
 * field. O_DIRECT asks for that, as on ext4, and so does O_DSYNC, whose writers then share a sync.
 * Other writes stay atomic on their machine, however long. The kernel still serialises appends,
 * writes that extend the file, and fsync. */
static int reply_opened(fuse_req_t req, const struct fuse_file_info *fi)
{
    if (!fi->direct_io || !(fi->flags & (O_DIRECT | O_DSYNC)))
        return fuse_reply_open(req, fi);
    const struct fuse_open_out out = {.fh = fi->fh,
                                      .open_flags = FOPEN_DIRECT_IO | FOPEN_PARALLEL_DIRECT_WRITES |
                                                    (fi->noflush ? FOPEN_NOFLUSH : 0)};
    return fuse_reply_buf(req, (const char *)&out, sizeof out);
}

/* In a mount that is not shared, opening tells us nothing: the kernel then does without, and keeps
 * what it holds. (libfuse itself would answer that it is done, which makes the kernel drop it.) */
void shared_open_permitted(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    if (caches_open(req, ino, fi))
        return;
    if (mount->options.shared) {
        shared_opened(mount, fi);
        caches_opened(mount, ino, fi);
        if (making_is_finished(mount, ino))
            fi->direct_io = !(fi->keep_cache = 1);
        const struct fuse_ctx *ctx = fuse_req_ctx(req);
        const struct fs_op opener = {.ino = ino,
                                     .cred = {.uid = ctx->uid, .gid = ctx->gid, .checked = true}};
        closing_begun(mount, fi, ino, (uint32_t)ctx->pid);
        if (reply_opened(req, fi) == 0)
            fetching_begun(mount, fi->fh, fi->flags, &opener);
        else
            caches_release(mount, ino, fi->fh);
        if (mount->ahead && fi->direct_io && (fi->flags & O_ACCMODE) == O_RDONLY)
            siblings_opened(mount, ino);
    } else if (mount->options.transacts || mount->options.present) {
        shared_opened(mount, fi);
        fuse_reply_open(req, fi);
    } else {
        fuse_reply_err(req, ENOSYS);
    }
}

void shared_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (making_refuses_open(fuse_req_userdata(req), fi))
        fuse_reply_err(req, EPERM);
    else if (!session_opens(req, ino, fi) && !judged_opens(req, ino, fi))
        shared_open_permitted(req, ino, fi);
}

/* The opener takes the request from mount->current. */
void shared_open_later(struct call *call, shared_opener *open)
{
    struct mount *mount = call->mount;
    struct buffer *current = mount->current;
    struct fuse_file_info fi = {.flags = call->opens};
    mount->current = call->buffer;
    open(call->req, call->opened_node, &fi);
    mount->current = current;
    call_end(call);
}

static void open_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (!restricted_opens(req, ino, fi) && !programs_open(req, ino, fi))
        shared_open(req, ino, fi);
}

void op_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    earlier_open(req, ino, fi, open_file);
}

/* As shared_open. */
static void open_directory(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    const struct mount *mount = fuse_req_userdata(req);
    if (mount->options.transacts || mount->options.present) {
        fi->keep_cache = fi->cache_readdir = 1;
        fuse_reply_open(req, fi);
    } else if (!mount->options.shared) {
        fuse_reply_err(req, ENOSYS);
    } else if (!restricted_opens_directory(req, ino, fi)) {
        caches_opendir(req, ino, fi, false);
    }
}

void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    earlier_open(req, ino, fi, open_directory);
}

void op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    caches_releasedir(fuse_req_userdata(req), ino, fi->fh);
    fuse_reply_err(req, 0);
}

/* --- calls under way --- */

void shared_begun(struct call *call)
{
    struct mount *mount = call->mount;
    call->live_prev = NULL;
    call->live_next = mount->live;
    if (mount->live)
        mount->live->live_prev = call;
    mount->live = call;
}

void shared_ended(struct call *call)
{
    if (call->live_prev)
        call->live_prev->live_next = call->live_next;
    else
        call->mount->live = call->live_next;
    if (call->live_next)
        call->live_next->live_prev = call->live_prev;
}

void shared_looked(struct call *call)
{
    if (!call->mount->options.shared || call->request.result.attr.ino != call->mount->top)
        return;
    call->mount->root = call->request.result.attr;
    resume_note_root(call->mount);
}

/* The kernel places an append at the end that it knows; pages of a mapping have their place. */
uint32_t shared_write_flags(const struct fuse_file_info *fi)
{
    return (fi->flags & O_APPEND) && !fi->writepage ? FS_WRITE_APPEND : 0;
}
