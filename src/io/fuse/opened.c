/* SPDX-License-Identifier: MIT
 *
 * opened.c: see opened.h.
 *
 * Changes that are durable when they are answered (O_SYNC, O_DSYNC). Where a file is written past
 * the kernel's pages, Linux sends no FSYNC behind a write: it says with the WRITE itself that it is
 * to be durable, be it for the open file, for the one call (RWF_SYNC, RWF_DSYNC), or for a mount
 * that is synchronous. With other changes it says nothing, so the number of an open file does. Each
 * is then what it would be with an fsync behind it. In a mount that is not shared the kernel sees
 * to writes.
 */
#include <fcntl.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "io/fuse/closing.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

static int opened_order(const struct opened *a, const struct opened *b)
{
    return a->file < b->file ? -1 : a->file > b->file;
}

RB_PROTOTYPE(opened_files, opened, link, opened_order)
RB_GENERATE(opened_files, opened, link, opened_order)

uint64_t opened_number(struct mount *mount, int flags)
{
    return ++mount->locks.files | (flags & O_DSYNC ? OPENED_SYNC : 0) |
           (flags & OPEN_FOR_EXEC ? OPENED_EXECUTED : 0) |
           (restricted_checks_opens(mount) ? OPENED_PERMITTED : 0);
}

struct sync_target opened_sync_target(const struct mount *mount, uint64_t ino, uint64_t file)
{
    return (struct sync_target){
        .ino = ino, .file = file & OPENED_NUMBER, .newest_file = mount->locks.files};
}

struct opened *opened_add(struct mount *mount, uint64_t file, uint64_t ino)
{
    struct opened *opened = zalloc(sizeof *opened);
    opened->file = file;
    opened->ino = ino;
    const struct opened *other = RB_INSERT(opened_files, &mount->opened, opened);
    INVARIANT(other == NULL);
    return opened;
}

struct opened *opened_find(struct mount *mount, uint64_t file)
{
    struct opened key = {.file = file};
    return RB_FIND(opened_files, &mount->opened, &key);
}

struct opened *opened_next(struct mount *mount, struct opened *opened)
{
    return opened ? RB_NEXT(opened_files, NULL, opened) : RB_MIN(opened_files, &mount->opened);
}

void opened_remove(struct mount *mount, struct opened *opened)
{
    own_version_closed(mount, opened);
    RB_REMOVE(opened_files, &mount->opened, opened);
    free(opened);
}

void opened_free(struct mount *mount)
{
    struct opened *opened;
    while ((opened = RB_ROOT(&mount->opened))) {
        struct edition *edition = opened->edition;
        opened_remove(mount, opened);
        if (!edition)
            continue;
        mount->how.unpublished |= mount->how.was_busy && edition_changed(edition);
        mount->how.unlogged |= mount->how.was_busy && !edition_is_logged(edition);
        edition_abandon(edition);
    }
}

/* --- changes that are durable when they are answered --- */

/* The sync behind a change. */
struct behind_change {
    struct request request; /* first */
    struct call *call;
};

static void synced(struct request *request)
{
    struct behind_change *sync = (struct behind_change *)(void *)request;
    struct call *call = sync->call;
    call->request.err = request->err;
    request_free(request);
    free(sync);
    if (call->answered) { /* its program was killed */
        call_end(call);
        return;
    }
    mount_answers(call->mount);
    call->flushed(call);
}

static void sync_published(struct call *call)
{
    if (call->failed != OK) {
        call->request.err = call->failed;
        call->flushed(call);
        return;
    }
    struct behind_change *sync = zalloc(sizeof *sync);
    sync->call = call;
    request_begin(&sync->request);
    sync->request.done = synced;
    const struct fs_op *op = &call->request.op;
    sync->request.target =
        opened_sync_target(call->mount, op->code == FS_COPY ? op->ino2 : call->node, call->file);
    sync->request.token = call->unique;
    sync->request.program = call->request.program;
    if (agent_sync(call->mount->agent, &sync->request))
        synced(&sync->request);
}

static void changed(struct call *call)
{
    struct fuse_file_info fi = {.fh = call->file};
    if (call->request.err != OK)
        call->flushed(call);
    else if (!session_publishes(call, &fi, false, sync_published))
        sync_published(call);
}

void opened_change(struct call *call, const struct fuse_file_info *fi,
                   void (*reply)(struct call *call))
{
    bool durable = fi && ((fi->flags & O_DSYNC) || (fi->fh & OPENED_SYNC));
    closing_written(call, fi);
    own_version_follow(call, fi);
    if (!durable || !call->mount->options.shared) {
        set_id_run(call, reply);
        return;
    }
    call->file = fi->fh;
    call->flushed = reply;
    call->request.durable = true;
    set_id_run(call, changed);
}
