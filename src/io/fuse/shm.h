/* SPDX-License-Identifier: MIT
 *
 * shm.h: one machine at a time holds locks on a file whose name ends in "-shm", which makes
 * SQLite's WAL mode safe. The invariants are in shm.c.
 */
#ifndef PACTFS_IO_FUSE_SHM_H
#define PACTFS_IO_FUSE_SHM_H

#include <bsd/sys/queue.h>

#include "core/base/bytes.h"

struct call;
struct fs_attr;
struct lock;
struct mount;
struct mount_resumption;
struct shm_guard;
LIST_HEAD(shm_guards, shm_guard);

/* The kernel is told of this name for an inode that has a reference. Lock requests carry none. */
void shm_named(struct mount *mount, const struct fs_attr *attr, uint64_t dir, struct bytes name);
/* As call_run, for every FS_LOCK. */
void shm_run(struct call *call, void (*reply)(struct call *call));
/* True: the open file is a write-ahead log that another machine may have taken over (M5). */
bool shm_refuses_write(struct mount *mount, uint64_t ino, uint64_t file);
/* After a restart: this owner has lost its locks on the file, and does not know yet (M5). */
void shm_inherit_loss(struct mount *mount, const struct lock *owner,
                      const struct mount_resumption *how);
/* When no call is under way any more. */
void shm_guards_free(struct mount *mount);
/* ref_note.database of the files beside the database of this name. */
uint64_t shm_database(uint64_t dir, struct bytes name);

#endif
