/* SPDX-License-Identifier: MIT
 *
 * mount_place.c: see mount_place.h.
 */
#include "io/os/mount_place.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#ifndef MOVE_MOUNT_BENEATH
#define MOVE_MOUNT_BENEATH 0x200
#endif

int mount_place_open(const char *path, struct mount_place *out)
{
    const struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
                                 .resolve = RESOLVE_NO_SYMLINKS};
    struct statx found;
    const int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);
    if (fd < 0)
        return errno;
    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO | STATX_MNT_ID, &found) != 0) {
        const int error = errno;
        close(fd);
        return error;
    }
    *out = (struct mount_place){.fd = fd,
                                .device = makedev(found.stx_dev_major, found.stx_dev_minor),
                                .ino = found.stx_ino,
                                .mount = found.stx_mnt_id};
    return 0;
}

int mount_place_bind(const struct mount_place *place, const char *source, bool beneath)
{
    struct mount_attr private = {.propagation = MS_PRIVATE};
    const unsigned flags =
        MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH | (beneath ? MOVE_MOUNT_BENEATH : 0);
    const int tree = open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree < 0)
        return errno;
    const bool bound = mount_setattr(tree, "", AT_EMPTY_PATH, &private, sizeof private) == 0 &&
                       move_mount(tree, "", place->fd, "", flags) == 0;
    const int error = bound ? 0 : errno;
    close(tree);
    return error;
}

int mount_place_detach(const struct mount_place *place)
{
    char path[48];
    (void)snprintf(path, sizeof path, "/proc/thread-self/fd/%d", place->fd);
    return umount2(path, MNT_DETACH) == 0 ? 0 : errno;
}
