/* SPDX-License-Identifier: MIT
 *
 * closing.c: see closing.h.
 *
 * Law
 *   Z1  When close(2) returns, what had been written through the descriptor is in a version that is
 *       made then, unless the process has the file open for writing otherwise (session.c says why):
 *       then the last of those makes it.
 *   Z2  What was written and is in no version when the last descriptor is gone makes one, for which
 *       nobody waits.
 *
 * A version that could not be made is no error of close(2): what was written is there.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/closed.h"
#include "io/fuse/closing.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

static struct opened *find(struct mount *mount, uint64_t file)
{
    return mount->options.machine ? opened_find(mount, file) : NULL;
}

void mount_number_closes(struct mount *mount, const char *machine)
{
    mount->options.machine = machine;
}

void closing_begun(struct mount *mount, struct fuse_file_info *fi, uint64_t ino, uint32_t who)
{
    bool follows = mount->options.shared && !mount->options.editions; /* own_version.c */
    own_version_opened(mount, fi->fh, ino, who);
    if ((!mount->options.machine && !follows) || (fi->flags & O_ACCMODE) == O_RDONLY)
        return;
    struct opened *opened = opened_find(mount, fi->fh); /* judged.c may have noted it */
    if (!opened)
        opened = opened_add(mount, fi->fh, ino);
    opened->pid = who;
    if ((fi->flags & O_ACCMODE) == O_RDWR) /* it may be mapped for writing */
        opened->lease = job_fence_lease_of(mount, who);
    mount->session_looked[who & (LOSERS - 1)].opened = fi->fh;
    if (mount->options.machine)
        fi->noflush = 0;
}

/* open(2) with O_TRUNC empties the file by name, behind the opening. */
static struct opened *just_opened(const struct call *call)
{
    struct mount *mount = call->mount;
    struct opened *opened = find(mount, mount->session_looked[call->who & (LOSERS - 1)].opened);
    bool ours = opened && opened->ino == call->request.op.ino && opened->pid == call->who;
    return ours ? opened : NULL;
}

void closing_written(struct call *call, const struct fuse_file_info *fi)
{
    const struct fs_op *op = &call->request.op;
    if (!call->mount->options.machine || (op->code == FS_SETATTR && !(op->set & FS_SET_SIZE)))
        return;
    struct opened *opened = fi ? find(call->mount, fi->fh) : just_opened(call);
    if (opened)
        opened->written = true;
}

static void ask(struct mount *mount, struct fs_op *op, uint64_t ino)
{
    op->code = FS_SETATTR;
    op->ino = ino;
    op->set = FS_SET_CLOSED;
    op->name = bytes_from(mount->options.machine);
}

static void tell(const struct mount *mount, enum err err)
{
    char line[160];
    if (err == OK || err == ERR_STALE) /* it was removed meanwhile */
        return;
    snprintf(line, sizeof line, "cannot create a version of a closed file: %s", err_text(err));
    mount->env->ops->log(mount->env, line);
}

/* --- Z1 --- */

struct closing {
    struct request request; /* first */
    struct call *call;
    void (*next)(struct call *call);
};

static void made(struct request *request)
{
    struct closing *closing = (struct closing *)(void *)request;
    struct call *call = closing->call;
    void (*next)(struct call * call) = closing->next;
    tell(call->mount, request->err);
    request_free(request);
    free(closing);
    if (call->answered) { /* its program was killed */
        call_end(call);
        return;
    }
    mount_answers(call->mount);
    next(call);
}

bool closing_makes(struct call *call, const struct fuse_file_info *fi,
                   void (*next)(struct call *call))
{
    struct mount *mount = call->mount;
    struct opened *opened = find(mount, fi->fh);
    if (!opened || !opened->written || session_goes_on(mount, opened, call->who))
        return false;
    opened->written = false;
    struct closing *closing = zalloc(sizeof *closing);
    closing->call = call;
    closing->next = next;
    request_begin(&closing->request);
    ask(mount, &closing->request.op, opened->ino);
    restricted_through(call, fi->fh);
    closing->request.op.cred = call->request.op.cred;
    closing->request.op.handle = call->request.op.handle;
    closing->request.done = made;
    if (agent_execute(mount->agent, &closing->request))
        made(&closing->request);
    return true;
}

/* --- Z2 --- */

static void left_made(struct call *call)
{
    tell(call->mount, call->request.err);
    call_end(call);
}

void closing_ended(struct mount *mount, uint64_t file)
{
    struct opened *opened = opened_find(mount, file); /* numbers may have ended meanwhile */
    if (!opened)
        return;
    uint64_t ino = opened->ino;
    bool written = opened->written && mount->options.machine;
    opened_remove(mount, opened);
    if (!written)
        return;
    struct call *call = call_new_raw(mount, FS_SETATTR);
    ask(mount, &call->request.op, ino);
    call_run(call, left_made);
}
