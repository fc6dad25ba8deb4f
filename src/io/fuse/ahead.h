/* SPDX-License-Identifier: MIT
 *
 * ahead.h: data that programs will ask for next, or again. The law is in ahead.c.
 */
#ifndef PACTFS_IO_FUSE_AHEAD_H
#define PACTFS_IO_FUSE_AHEAD_H

#include "core/fs/fs.h"

struct ahead;
struct call;
struct mount;
struct planned_file;

struct ahead *ahead_new(struct mount *mount);
/* Nothing may be under way: what it reads counts as calls of the mount. NULL: nothing. */
void ahead_free(struct ahead *ahead);

/* How many bytes each of so many readers may have fetched ahead. */
uint64_t ahead_window_bytes(const struct ahead *ahead, uint32_t readers);
/* The file will be read soon, from `offset` on. Fetches up to about `most` bytes of it, and returns
 * what is left of those; 0 also if too much is under way. */
uint64_t ahead_prefetch(struct ahead *ahead, const struct planned_file *file, uint64_t offset,
                        uint64_t most);
/* A READ has come, its operation filled in. True: it is answered from here, now or when what was
 * asked for is there; else it is up to the caller. */
bool ahead_read(struct call *call);
/* The agent has answered a call that is about one inode, and the call not yet. */
void ahead_note(struct call *call);
/* A file of which something is kept here has changed: its beginning is read again. */
void ahead_renew(struct ahead *ahead, uint64_t ino);
/* What is known of the inode may not be so any more. */
void ahead_doubt(struct ahead *ahead, uint64_t ino);

#endif
