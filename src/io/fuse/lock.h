/* SPDX-License-Identifier: MIT
 *
 * lock.h: locks of a shared volume, and what closing a file gives back. The story is in op_lock.c.
 */
#ifndef PACTFS_IO_FUSE_LOCK_H
#define PACTFS_IO_FUSE_LOCK_H

#include <bsd/sys/tree.h>
#include <fuse_lowlevel.h>
#include <stdbool.h>
#include <stdint.h>

#include "io/fuse/lock_fence.h"
#include "io/fuse/shm.h"

struct mount;
struct mount_resumption;
struct call;
struct lock_user;
RB_HEAD(lock_users, lock_user);

struct locks {
    struct lock_users users; /* who has locked through which open file */
    struct shm_guards guards;
    uint64_t files;   /* opened so far; each has its number */
    uint64_t idle_ns; /* since when there has been no user */
    bool used;        /* somebody has asked for a lock */
};

void op_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *flock,
              int sleep);
void op_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *flock);
void op_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op);
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
/* Whoever writes through this open file has lost a lock on it: not before it knows. */
bool lock_refuses(struct mount *mount, uint64_t ino, const struct fuse_file_info *fi);
/* Those that hold locks, or believe so. The result is the caller's, by free. */
struct locker *lock_list_lockers(struct mount *mount, uint32_t *count);
/* Does a file that is opened now, with these flags, need a FLUSH for each close(2)? */
bool lock_needs_flush(const struct mount *mount, int flags);
/* Has a program of this machine locked the inode, and not closed it since? */
bool lock_is_used(struct mount *mount, uint64_t ino);
/* From the ledger of an earlier process. */
void lock_users_restore(struct mount *mount, const struct mount_resumption *how);
void lock_users_free(struct mount *mount);
/* What is told of a file that is opened: how it is used, and its number. */
void shared_opened(struct mount *mount, struct fuse_file_info *fi);
/* They answer an OPEN: one that the grants permit, and one that needs no more checks at all. */
typedef void shared_opener(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
shared_opener shared_open, shared_open_permitted;
/* Goes on with the OPEN that the call has checked, and ends the call. */
void shared_open_later(struct call *call, shared_opener *open);

#endif
