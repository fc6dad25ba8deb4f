/* SPDX-License-Identifier: MIT
 *
 * noted.h: has umount(8) find umount.fuse.pactfs for what mount(8) has mounted.
 *
 * For root, umount(8) asks the file system for its type. That is "fuse", for which there is no
 * helper, and so the kernel would let go of the mount while its process still writes back. Where
 * libmount's notes on mounts (/run/mount/utab) have a line for the directory, it looks closer. Only
 * libmount writes there: mount(8) does when it is told to act as if it mounted. umount(8) removes
 * the line.
 */
#ifndef PACTFS_CLI_BOOT_NOTED_H
#define PACTFS_CLI_BOOT_NOTED_H

/* Notes a mount at `dir`, an absolute path without links. That it cannot be done harms nobody: then
 * the process writes back after umount(8) has returned. */
void noted_mount(const char *source, const char *dir);

#endif
