/* SPDX-License-Identifier: MIT
 *
 * programs.h: the files that this mount executes, and ETXTBSY for those that other mounts execute
 * (core/replica/clients/programs.h). Linux keeps such a file open until its last mapping is gone.
 */
#ifndef PACTFS_IO_FUSE_PROGRAMS_H
#define PACTFS_IO_FUSE_PROGRAMS_H

#include <stdbool.h>
#include <stdint.h>

/* __FMODE_EXEC: set by execve(2), and cleared from the flags of open(2). */
#define OPEN_FOR_EXEC 0x20

struct fs_attr;
struct fuse_file_info;
struct fuse_req;
struct mount;

/* The kernel is told these attributes. */
void programs_told(struct mount *mount, const struct fs_attr *attr);
/* An OPEN. True: it is for writing a file that may be a program, and will be answered. */
bool programs_open(struct fuse_req *req, uint64_t nodeid, const struct fuse_file_info *fi);
/* The open file with this number begins / ends. */
void programs_opened(struct mount *mount, uint64_t nodeid, uint64_t file);
void programs_released(struct mount *mount, uint64_t file);

#endif
