/* SPDX-License-Identifier: MIT
 *
 * dentries.h: names and missing names that the kernel caches for as long as the lease on their
 * directory lasts (page-cache = on). The invariants are in dentries.c. Other names are kept for a
 * moment, or not at all: names.c.
 */
#ifndef PACTFS_IO_FUSE_DENTRIES_H
#define PACTFS_IO_FUSE_DENTRIES_H

#include "core/base/bytes.h"
#include "io/fuse/receipts.h"

struct call;
struct fs_attr;
struct mount;

/* Zeroed: nothing is cached. */
struct dentries {
    struct hash_table directories;
    struct hash_table files; /* with options.forks: the directory of each file's cached name */
    struct receipts receipts;
    size_t names; /* in all directories */
};

/* May the kernel begin to cache entries of the directory that it calls `nodeid`? */
bool dentries_allowed(const struct mount *mount, uint64_t nodeid);
/* For how many seconds the kernel may cache this name of the call's directory; 0: not under the
 * lease. `attr` is NULL for a missing name. */
double dentries_keep(struct call *call, struct bytes name, const struct fs_attr *attr);
/* The inode that the kernel may have cached under this name; 0: none. */
uint64_t dentries_find(const struct mount *mount, uint64_t dir, struct bytes name);
/* The same, if it is a directory. */
uint64_t dentries_find_directory(const struct mount *mount, uint64_t dir, struct bytes name);

/* The directory that has to be recalled together with this inode; 0: none. */
uint64_t dentries_recalled_with(const struct mount *mount, uint64_t ino);
/* Begins to expire the directory's names. True: some may still be cached. */
bool dentries_revoke(struct mount *mount, uint64_t dir);
/* After that, and once its attributes are dropped: can a new path walk still use one of them? */
bool dentries_delay_recall(const struct mount *mount, uint64_t dir);
/* True: the directory's attributes get no timeout. */
bool dentries_are_changing(const struct mount *mount, uint64_t dir);
/* Holds a GETATTR while the gate of its directory is closed; then run(call), maybe at once. */
void dentries_pass(struct call *call, void (*run)(struct call *call));

/* Before any request goes to the agent, and after its reply was written. */
void dentries_begin(struct call *call);
void dentries_end(struct call *call);

/* The kernel is gone: held calls go on. */
void dentries_sever(struct mount *mount);
/* After that, when no call is left. */
void dentries_free(struct mount *mount);

#endif
