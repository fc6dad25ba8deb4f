/* SPDX-License-Identifier: MIT
 *
 * point.h: mount points, as the kernel's table shows them.
 */
#ifndef PACTFS_IO_FUSE_POINT_H
#define PACTFS_IO_FUSE_POINT_H

#include "io/fuse/mount.h"

#define MOUNT_PATH_MAX 4096u

/* A sentence and a code when nothing can be mounted on `dir`. `hides`: it may hold something. */
enum err point_check(const char *dir, bool hides, struct store_error *error);
/* Device number of what is mounted on `dir`, from the kernel's table. */
bool point_device(const char *dir, uint32_t *major, uint32_t *minor);
/* Another place where that device is mounted (mount --bind), the last one first. False: none. */
bool point_elsewhere(const char *dir, uint32_t major, uint32_t minor, char path[MOUNT_PATH_MAX]);
/* The same of what is mounted somewhere in what is mounted on `dir`. */
bool point_inside(const char *dir, char path[MOUNT_PATH_MAX]);
/* Blocking. 0 or an errno. `lazy`: also when it is in use, whose users get errors then, as far as
 * this user can bring that about. */
int point_unmount(const char *dir, bool lazy);

#endif
