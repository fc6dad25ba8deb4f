/* SPDX-License-Identifier: MIT
 *
 * block_device.h: the device of a mount with MOUNT_SYNCFS. Before protocol 7.47, Linux passes
 * sync(2) and syncfs(2) only to a FUSE file system on a block device (fuseblk). Nothing is stored
 * there.
 */
#ifndef PACTFS_IO_FUSE_BLOCK_DEVICE_H
#define PACTFS_IO_FUSE_BLOCK_DEVICE_H

#include "io/fuse/mount.h"

struct block_device {
    int fd;
    char path[32];
};

/* An empty loop device, which vanishes when the caller has closed `fd` and nothing is mounted from
 * it. NOTSUP, with a sentence. */
enum err block_device_open(struct block_device *out, struct store_error *error);

#endif
