/* SPDX-License-Identifier: MIT
 *
 * path_mount.h: the mounted volume that a path lies in, by the kernel's mount table alone. No file
 * system is asked, so an unreachable cell delays nothing.
 */
#ifndef PACTFS_ADMIN_PATH_MOUNT_H
#define PACTFS_ADMIN_PATH_MOUNT_H

#include <stdbool.h>
#include <stdint.h>

#include "node/home.h"

struct path_mount {
    char point[HOME_PATH_MAX]; /* the mount point */
    char root[HOME_PATH_MAX];  /* the volume's path that is shown there: "" or "/a/b" */
    unsigned long id;          /* in the mount table */
    uint64_t device;           /* the same for a mount and its bind mounts */
};

enum path_place {
    PATH_OUTSIDE,
    PATH_IN_VOLUME,
    PATH_COVERED, /* in another file system, which is mounted below a volume's mount point */
};

/* `path` is absolute and has no symbolic links; it need not exist. Unless it is outside, *out is
 * the innermost mount of a volume on the way to it. */
enum path_place path_mount_find(const char *path, struct path_mount *out);
#define PATH_MOUNT_ANY UINT64_MAX /* as a device: that of any volume */
/* Calls `each` for every visible mount of the device, oldest first, until it returns true. Returns
 * whether it did. */
bool path_mount_each(uint64_t device, bool (*each)(void *ctx, const struct path_mount *mount),
                     void *ctx);

#endif
