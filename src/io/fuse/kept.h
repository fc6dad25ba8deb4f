/* SPDX-License-Identifier: MIT
 *
 * kept.h: what the kernel may keep of a shared mount, and how it lets go. The law is in kept.c.
 */
#ifndef PACTFS_IO_FUSE_KEPT_H
#define PACTFS_IO_FUSE_KEPT_H

#include "core/fs/fs.h"

struct call;
struct mount;

/* The kernel counts in ticks, and from when the program that asked gets to run. */
#define KEPT_MARGIN_NS UINT64_C(60000000)
#define CHANGES_MAX    6u /* inodes that one request names and may change */

/* What a thread looked up last, and before that; 0: nothing that is there. */
struct looked {
    uint64_t last, before;
    uint64_t parent, name; /* of the last: where it was looked for, a hash of what by */
    uint64_t named, until; /* see names.c */
    uint32_t who;
    bool dir;   /* the last is a directory */
    bool fresh; /* the thread has not used the last yet */
};

/* The reply to a change whose attributes have a timeout, until the receipt for it: kept.c, K5. */
struct unapplied {
    uint64_t ino, receipt;
    uint32_t who; /* 0: none */
    bool recalled;
};

/* Before and after a request is with the agent. */
void kept_begin(struct call *call);
void kept_end(struct call *call);
/* What the calling thread looked up. */
struct looked *kept_thread(const struct call *call);
/* A LOOKUP was answered: with what is there, or NULL. */
void kept_looked(struct call *call, const struct fs_attr *attr);
/* What the thread has looked up and not used since, which it does now; 0: nothing. */
uint64_t kept_take_lookup(struct mount *mount, uint32_t who);
/* The kernel drops the inode's attributes, if it keeps them. */
void kept_drop(struct mount *mount, uint64_t ino);
/* The directory that the caller has just looked up by this name, to take the name from it; 0: it is
 * none, or the kernel had kept the name, and it is what the volume has. */
uint64_t kept_directory(const struct call *call, uint64_t parent, struct bytes name);
/* Did nothing change the inode since a request that `began` then, as far as is known? */
bool kept_since(struct mount *mount, uint64_t ino, uint32_t began);
/* For how many seconds the kernel may keep the attributes, which it is told next. */
double kept_attributes(struct call *call, const struct fs_attr *attr);

#endif
