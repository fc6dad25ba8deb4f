/* SPDX-License-Identifier: MIT
 *
 * own_version.h: an open file stays with its side's version when two versions of the file meet
 * (core/replica/open_version.h). The invariants are in own_version.c.
 */
#ifndef PACTFS_IO_FUSE_OWN_VERSION_H
#define PACTFS_IO_FUSE_OWN_VERSION_H

#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct call;
struct fuse_file_info;
struct mount;
struct open_version;
struct opened;

struct own_versions {
    RB_HEAD(followed_files, opened) followed; /* by the kernel's inode */
    LIST_HEAD(moved_files, opened) moved;
    LIST_HEAD(connections, connection) connections; /* databases.c */
    uint64_t connected;                             /* connections, so far */
    uint64_t uses; /* counts the uses of followed files; 0: the volume has named no version yet */
};

/* Before the request in mount->current is dispatched. If it is about an open file, it names the
 * inode by its own number afterwards. False: it is to fail with ESTALE, so that Linux looks up the
 * name again. */
bool own_version_admit(struct mount *mount);

/* The thread has opened this file; it is about to be forgotten. */
void own_version_opened(struct mount *mount, uint64_t file, uint64_t ino, uint32_t who);
void own_version_closed(struct mount *mount, struct opened *opened);
/* An earlier process of the mount has followed this file, which the kernel opened by `nodeid`. */
void own_version_restore(struct mount *mount, struct opened *opened, uint64_t nodeid,
                         const struct open_version *version);

/* The call goes to the version that this open file has used; and when it has its answer, the file
 * notes which that is. NULL: the kernel names none, as for open(2) with O_TRUNC, and fstat(2). */
void own_version_follow(struct call *call, const struct fuse_file_info *fi);
void own_version_answered(struct call *call);

/* For an operation that cannot show a token: asks where the file's version is by now. `next` runs
 * once, maybe at once; not if the call has been answered meanwhile, which then ends. */
void own_version_find(struct call *call, uint64_t file, void (*next)(struct call *call));
/* As own_version_follow, for a GETATTR; `next` as above. */
void own_version_describe(struct call *call, const struct fuse_file_info *fi,
                          void (*next)(struct call *call));
/* The inode that the open file has used last, or else `ino`. */
uint64_t own_version_inode(struct mount *mount, uint64_t file, uint64_t ino);

/* The st_ino of the attributes with which the call is answered, before narrow_inode. */
uint64_t own_version_number(const struct call *call);
/* Does it depend on who asks what this inode is? Then the kernel may keep nothing of it. */
bool own_version_varies(struct mount *mount, uint64_t ino);

#endif
