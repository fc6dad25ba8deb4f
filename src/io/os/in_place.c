/* SPDX-License-Identifier: MIT
 *
 * in_place.c: see in_place.h. What lies in such a file has checksums of its own: those of Btrfs go
 * with the copies.
 */
#include "io/os/in_place.h"

#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>

void write_in_place(int fd)
{
    struct statfs where;
    int flags;
    if (fstatfs(fd, &where) != 0 || where.f_type != BTRFS_SUPER_MAGIC ||
        ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0)
        return;
    flags |= FS_NOCOW_FL;
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags); /* refused: then it is as everywhere on Btrfs */
}
