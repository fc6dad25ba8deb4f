/* SPDX-License-Identifier: MIT
 *
 * helper.h: this program under the names by which mount(8) and umount(8) run it, also for fstab,
 * systemd and autofs:
 *
 *     mount.pactfs         mounts
 *     mount.fuse.pactfs    the same, when the type is as the kernel shows it: to mount anew
 *     umount.fuse.pactfs   unmounts, and returns when all is written back and the process has ended
 *
 * With the option syncfs the type is fuseblk.pactfs, so the last two have such names too.
 */
#ifndef PACTFS_CLI_BOOT_HELPER_H
#define PACTFS_CLI_BOOT_HELPER_H

#include <stdbool.h>

/* Was this program called by one of them? */
bool is_mount_helper(const char *program);
/* Does what the name says. One of mount(8)'s exit codes: 0 when it is usable, or has gone. */
int mount_helper(int argc, char **argv);

/* umount.c: the last of them. */
int umount_helper(int argc, char **argv);

/* mount(8): */
enum { MOUNT_DONE = 0, MOUNT_MISUSED = 1, MOUNT_FAILED = 32 };

#endif
