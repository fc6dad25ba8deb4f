/* SPDX-License-Identifier: MIT
 *
 * session.h: files of a volume that are shared by session or transaction: what opening and closing
 * them does. The story is in session.c. In mounts of other volumes these do nothing.
 */
#ifndef PACTFS_IO_FUSE_SESSION_H
#define PACTFS_IO_FUSE_SESSION_H

#include <fuse_lowlevel.h>
#include <stdbool.h>
#include <stdint.h>

struct call;
struct mount;
struct opened;

/* True if it has refused an OPEN or CREATE with these O_* flags. */
bool session_refuses(fuse_req_t req, int flags);
/* Answers an OPEN. False: it is up to the caller. */
bool session_opens(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
/* A CREATE has made an inode, and is about to be answered. */
void session_made(struct call *call, struct fuse_file_info *fi);
/* The call is about what this open file shows; NULL: about the inode by name. */
void session_through(struct call *call, const struct fuse_file_info *fi);
/* The agent has answered; the kernel is told next. */
void session_answered(struct call *call);
/* A LOOKUP has found something. */
void session_looked(const struct call *call);
/* In a FLUSH, an FSYNC: publishes what was changed, then runs next(call), with call->failed. False:
 * there is nothing to publish. */
bool session_publishes(struct call *call, const struct fuse_file_info *fi, bool closes,
                       void (*next)(struct call *call));
/* Has the process that closes a descriptor, or the one that opened it, the file open for writing
 * otherwise? A hidden one may have. */
bool session_goes_on(struct mount *mount, const struct opened *opened, uint32_t who);
/* In a RELEASE: no descriptor of the open file is left. True: its changes are published now. */
bool session_closed(struct mount *mount, uint64_t file);

#endif
