/* SPDX-License-Identifier: MIT
 *
 * mount_place.h: mounts on a directory whose path leads through directories of other users. These
 * could put a symbolic link in its place at any time, so everything goes by a descriptor.
 *
 * All functions block, and return 0 or an errno.
 */
#ifndef PACTFS_IO_OS_MOUNT_PLACE_H
#define PACTFS_IO_OS_MOUNT_PLACE_H

#include <stdbool.h>
#include <stdint.h>

/* The topmost directory at a path. */
struct mount_place {
    int fd; /* the caller closes it */
    uint64_t device, ino, mount;
};

/* Follows no symbolic link, and asks the directory's own file system nothing. */
int mount_place_open(const char *path, struct mount_place *out);
/* Shows the directory `source` there, as a private bind mount. `beneath` the mount whose root the
 * place is: EINVAL before Linux 6.5. */
int mount_place_bind(const struct mount_place *place, const char *source, bool beneath);
/* As umount -l. */
int mount_place_detach(const struct mount_place *place);

#endif
