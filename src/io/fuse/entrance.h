/* SPDX-License-Identifier: MIT
 *
 * entrance.h: a directory of a mounted file system, wherever it is mounted now. The mount point may
 * have been unmounted, moved or covered, while a bind mount or a container still has the volume.
 */
#ifndef PACTFS_IO_FUSE_ENTRANCE_H
#define PACTFS_IO_FUSE_ENTRANCE_H

#include <limits.h>
#include <stdint.h>

struct entrance {
    uint32_t major, minor; /* of the file system */
    char path[PATH_MAX];   /* that is tried first; at the start, the mount point */
};

/* An O_PATH descriptor, which keeps that mount busy until it is closed; or -1 if no visible process
 * has a directory of the file system mounted. It may wait for the mount, so never call it on the
 * loop. */
int entrance_open(struct entrance *entrance);

#endif
