/* SPDX-License-Identifier: MIT
 *
 * caches.h: translates between FUSE and the state machine of the kernel's caches
 * (core/client/kernel/kernel_cache.h). It decides nothing. Timeouts are in seconds here.
 */
#ifndef PACTFS_IO_FUSE_CACHES_H
#define PACTFS_IO_FUSE_CACHES_H

#include "core/client/kernel/kernel_cache.h"

struct call;
struct fuse_file_info;
struct fuse_req;
struct mount;

/* --- caches.c --- */

/* Before FUSE_INIT, also in a mount that is not shared. */
void caches_init(struct mount *mount);
/* As kernel_inherit, after agent_ref of all inherited inodes. `until_ns` 0: in ten seconds. */
void caches_inherit(struct mount *mount, uint64_t until_ns);
/* The kernel is gone; kernel_free follows when no call is left. */
void caches_sever(struct mount *mount);

/* Holds a GETATTR while the gate of its directory is closed; then run(call), maybe at once. */
void caches_pass(struct call *call, void (*run)(struct call *call));
/* As kernel_name, in any mount. */
double caches_name(struct call *call, struct bytes name, const struct fs_attr *attr);
/* Answers a LOOKUP of the notifier's. False: it is an ordinary one. */
bool caches_lookup(struct fuse_req *req, const char *name);
/* next(call) runs, maybe at once, when the agent has what mappings have stored in the file. */
void caches_write_back(struct call *call, void (*next)(struct call *call));

/* --- caches_open.c --- */

/* Answers an OPEN so that the file is read through the page cache, now or later. False: the file
 * does not qualify, and the caller answers. */
bool caches_open(struct fuse_req *req, uint64_t ino, const struct fuse_file_info *fi);
/* Before the reply that opens a file in any other way; it may add to fi->fh. */
void caches_opened(struct mount *mount, uint64_t ino, struct fuse_file_info *fi);
/* RELEASE of any open file, or its reply was not taken. */
void caches_release(struct mount *mount, uint64_t ino, uint64_t file);
/* Answers an OPENDIR of a shared mount. */
void caches_opendir(struct fuse_req *req, uint64_t nodeid, struct fuse_file_info *fi,
                    bool permitted); /* OPENED_PERMITTED */
void caches_releasedir(struct mount *mount, uint64_t nodeid, uint64_t file);
/* After caches_inherit, for each descriptor that the earlier process has left open. */
void caches_inherit_open(struct mount *mount, uint64_t nodeid, uint64_t file, bool is_dir);

#endif
