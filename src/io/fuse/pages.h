/* SPDX-License-Identifier: MIT
 *
 * pages.h: the kernel's page cache for files of a shared volume (page-cache = on). The invariants
 * are in pages.c and rounds.c. All functions do nothing in a mount that has never had it on.
 */
#ifndef PACTFS_IO_FUSE_PAGES_H
#define PACTFS_IO_FUSE_PAGES_H

#include <stdbool.h>
#include <stdint.h>

struct call;
struct fs_attr;
struct fuse_file_info;
struct fuse_req;
struct mount;
struct notifier;
struct ref_note;

/* The kernel caches only what has not changed for so long. */
#define PAGES_REST_NS UINT64_C(2000000000)

/* What the rounds of a mount share. */
struct rounds {
    struct notifier *notifier; /* NULL: not needed so far, or the mount is severed */
    uint32_t running;
    bool all_open; /* the kernel sends no OPEN, and reads every file through its pages */
    bool broken;   /* it cannot start, or cannot reach the mount: no open is cached */
};

/* Is the key on, and is there a notifier? */
bool pages_are_on(const struct mount *mount);
/* By the version that the kernel was told last: the inode's change time. */
bool pages_has_rested(const struct ref_note *note);

/* Answers an OPEN so that the file is read through the page cache, now or later. False: the
 * file does not qualify, and the caller answers. */
bool pages_open(struct fuse_req *req, uint64_t ino, const struct fuse_file_info *fi);
/* Before the reply that opens a file in any other way; it may add to fi->fh. */
void pages_opened(struct mount *mount, uint64_t ino, struct fuse_file_info *fi);
/* Has the file a cached descriptor? Never where the kernel sends no OPEN. */
bool pages_is_open(const struct mount *mount, uint64_t ino);
/* RELEASE of any open file. */
void pages_release(struct mount *mount, uint64_t ino, uint64_t file);

/* A GETATTR has come; `fi` is NULL unless the kernel asks for an open file. */
void pages_getattr(struct call *call, const struct fuse_file_info *fi);
/* The agent has answered. True: the reply has to wait, and call->reply runs later. */
bool pages_hold(struct call *call);
/* May a listing carry these attributes? */
bool pages_may_list(const struct mount *mount, const struct fs_attr *attr);
/* The kernel is about to be told these attributes; it counts as knowing the inode already. */
void pages_told(struct mount *mount, const struct fs_attr *attr);
/* Answers a LOOKUP of the notifier's. False: it is an ordinary one. */
bool pages_lookup(struct fuse_req *req, const char *name);

/* Also in a mount without the key; its process may not have been started. */
struct notifier *pages_notifier(struct mount *mount);

/* The kernel is gone: all held calls end, and so do the rounds, as soon as the agent answers. */
void pages_sever(struct mount *mount);
/* After that, when no call or round is left. */
void pages_free(struct mount *mount);

#endif
