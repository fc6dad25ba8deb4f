/* SPDX-License-Identifier: MIT
 *
 * inodes.h: a file system can run out of inodes while it has space.
 */
#ifndef PACTFS_IO_OS_INODES_H
#define PACTFS_IO_OS_INODES_H

#include <stdbool.h>
#include <sys/statvfs.h>

/* Less than 1 % are free, and fewer than 10,000. Never where they are not counted, as on Btrfs. */
static inline bool inodes_are_scarce(const char *path)
{
    struct statvfs disk;
    return statvfs(path, &disk) == 0 && disk.f_favail < disk.f_files / 100 && disk.f_favail < 10000;
}

#endif
