/* SPDX-License-Identifier: MIT
 *
 * places.h: by which number the kernel knows a directory of a shared mount. The law is in places.c.
 */
#ifndef PACTFS_IO_FUSE_PLACES_H
#define PACTFS_IO_FUSE_PLACES_H

#include "core/fs/fs.h"

struct call;
struct mount;

#define PLACE_SHIFT 56u

/* The inode that a number of the kernel's stands for. */
static inline uint64_t place_inode(uint64_t number)
{
    return number & ((UINT64_C(1) << PLACE_SHIFT) - 1);
}
/* By which number the kernel shall know the inode. */
uint64_t place_number(const struct mount *mount, const struct fs_attr *attr);

/* The file, which is open, is another one to the kernel for whoever finds it from now on. */
void place_split(struct mount *mount, uint64_t ino);
/* Likewise the directory, wherever it is found next. */
void place_forsake(struct mount *mount, uint64_t ino);

/* --- found by number: handles.c --- */

/* May the kernel know this inode by that number? */
bool place_may_be(const struct mount *mount, uint64_t number, const struct fs_attr *attr);
/* May the kernel be told of the inode by this number? False: not yet, it still keeps something of a
 * directory under another. */
bool place_is_free(struct mount *mount, uint64_t number);
/* It is about to be, which has been counted. It has it nowhere in its tree. */
void place_disconnected(struct mount *mount, uint64_t number);
/* Likewise, of what a LOOKUP of ".." has found: wherever the kernel has it, if that is alive. */
void place_found_above(struct call *call);

/* --- found by name --- */

/* Of what a listing of the call's directory names: has the kernel found it here, if it is a
 * directory? Else it has to look it up. */
bool place_is_known(const struct call *call, const struct fs_attr *attr);
/* Before a LOOKUP or MKDIR, whose inode has been counted, is answered. */
void place_found(struct call *call);
/* Before a RENAME, an RMDIR is answered: the kernel does likewise. */
void place_renamed(struct call *call);
void place_removed(struct call *call);

/* The inode that the request names, by the kernel's number. */
uint64_t parent_of(const struct call *call);

#endif
