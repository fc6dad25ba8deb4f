/* SPDX-License-Identifier: MIT
 *
 * making.c: a volume whose files never change (share = immutable).
 *
 * Law
 *   W1  Bytes of a file are changed only through the open file that made it.
 *   W2  When the last descriptor of that is closed, the file is sealed (core/fs/setattr.c): then
 *       nobody can change it, on no machine and by no program.
 *
 *   W3  A finished file is read through the kernel's pages, which stay true. The kernel goes by the
 *       size that it was told last: so not before KERNEL_MARGIN_NS have passed since it was told of
 *       one that was not finished.
 *
 * A file whose mount died before W2 is not sealed, and by W1 cannot be changed by other mounts
 * either.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "core/client/refs.h"
#include "io/fuse/private.h"

static bool is_immutable(const struct mount *mount)
{
    return mount->options.share == SHARE_IMMUTABLE && mount->options.shared;
}

void making_begun(struct mount *mount, uint64_t file, uint64_t ino)
{
    if (is_immutable(mount))
        opened_add(mount, file, ino);
}

bool making_refuses(struct mount *mount, const struct fuse_file_info *fi)
{
    return is_immutable(mount) && !(fi && opened_find(mount, fi->fh));
}

static uint32_t now_ms(const struct mount *mount)
{
    return (uint32_t)(mount->env->ops->mono_ns(mount->env) / 1000000) | 1;
}

void making_told(struct mount *mount, const struct fs_attr *attr)
{
    struct ref_note *note = is_immutable(mount) ? agent_note(mount->agent, attr->ino) : NULL;
    if (!note || !S_ISREG(attr->mode))
        return;
    note->finished = attr->flags & FS_ATTR_SEALED;
    if (!note->finished)
        note->growing = now_ms(mount);
}

bool making_is_finished(const struct mount *mount, uint64_t ino)
{
    const struct ref_note *note = is_immutable(mount) ? agent_note(mount->agent, ino) : NULL;
    return note && note->finished &&
           (!note->growing || now_ms(mount) - note->growing > KERNEL_MARGIN_NS / 1000000);
}

bool making_refuses_open(const struct mount *mount, const struct fuse_file_info *fi)
{
    return is_immutable(mount) && (fi->flags & O_ACCMODE) != O_RDONLY;
}

/* Nobody waits for it. What has been removed meanwhile needs no seal. */
static void sealed(struct call *call)
{
    char line[160];
    enum err err = call->request.err;
    if (err != OK && err != ERR_STALE) {
        snprintf(line, sizeof line, "a finished file could not be made immutable: %s",
                 err_text(err));
        call->mount->env->ops->log(call->mount->env, line);
    }
    call_end(call);
}

void making_ended(struct mount *mount, uint64_t file)
{
    struct opened *opened = is_immutable(mount) ? opened_find(mount, file) : NULL;
    if (!opened)
        return;
    struct call *call = call_new_raw(mount, FS_SETATTR);
    call->request.op.ino = opened->ino;
    call->request.op.set = FS_SET_SEALED;
    opened_remove(mount, opened);
    call_run(call, sealed);
}
