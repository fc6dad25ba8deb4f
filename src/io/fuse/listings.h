/* SPDX-License-Identifier: MIT
 *
 * listings.h: directory listings that the kernel caches (page-cache = on). The invariants are in
 * listings.c.
 */
#ifndef PACTFS_IO_FUSE_LISTINGS_H
#define PACTFS_IO_FUSE_LISTINGS_H

#include "core/base/hash_table.h"

struct call;
struct fs_attr;
struct fuse_req;
struct fuse_file_info;
struct mount;

/* Zeroed: none is cached. */
struct listings {
    struct hash_table directories;
    uint32_t sweep_at; /* at this many, those that are closed and old are forgotten */
};

/* Answers an OPENDIR of a shared mount. */
void listings_open(struct fuse_req *req, uint64_t nodeid, struct fuse_file_info *fi);
/* RELEASEDIR of any open directory. */
void listings_release(struct mount *mount, uint64_t nodeid, uint64_t file);
/* The agent has answered. True: the reply has to wait, and call->reply runs later. */
bool listings_hold(struct call *call);
/* The kernel is about to be told these attributes. False: they get no timeout. */
bool listings_told(struct mount *mount, const struct fs_attr *attr);
/* The inode is recalled. True: the caller drops its pages, and then calls listings_dropped. */
bool listings_recall(struct mount *mount, uint64_t ino);
void listings_dropped(struct mount *mount, uint64_t ino);
void listings_free(struct mount *mount);

#endif
