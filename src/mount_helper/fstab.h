/* SPDX-License-Identifier: MIT
 *
 * fstab.h: pactfs mount --fstab, which mounts a volume now and at every boot.
 */
#ifndef PACTFS_MOUNT_HELPER_FSTAB_H
#define PACTFS_MOUNT_HELPER_FSTAB_H

#include "admin/cell_client.h"
#include "admin/mounts.h"

/* Both return an exit code, after saying what is wrong. */

/* May this user add a line for `where`? Changes nothing. */
int fstab_check(const struct cell_home *home, const struct mount_start *start, const char *where);
/* Mounts the volume as mount(8) will at boot, and then adds the line unless it is there. The
 * directory below the mount becomes immutable. */
int fstab_mount(const struct cell_home *home, const struct mount_start *start, const char *where);

/* If /etc/fstab mounts `source` there at boot, the directory below the mount becomes immutable. */
void fstab_protect(const char *source, const char *where);

#endif
