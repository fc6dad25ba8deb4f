/* SPDX-License-Identifier: MIT
 *
 * replay.h: turns the change feed into inotify events (mount --notify).
 *
 * Linux raises such an event only for a call that it has made itself. So a second process, the
 * *replayer*, repeats each change of another machine through the mount, and the mount reports
 * success without executing it. docs/internals/feed.md gives the design.
 *
 * The functions accept a mount without --notify, and then do nothing.
 */
#ifndef PACTFS_IO_FUSE_REPLAY_REPLAY_H
#define PACTFS_IO_FUSE_REPLAY_REPLAY_H

#include "core/fs/fs.h"

struct mount;

/* Before the first request is dispatched, also one of an earlier process. 0 or an errno. */
int replay_open(struct mount *mount);
/* Nothing is replayed from now on, until mount_notify. */
void replay_stop(struct mount *mount);
/* Off the loop, after that: waits some seconds at most until the replayer has left the mount. */
void replay_await_stop(const struct mount *mount);
/* When the mount is severed, and no call is left. */
void replay_free(struct mount *mount);

/* Sees each request before anything else does. True: it has taken this one. */
bool replay_gate(struct mount *mount);

/* Before a request is executed. The replayer's reads must not take leases from the writer. */
void replay_mark_read(const struct mount *mount, uint32_t pid, struct fs_op *op);

/* The volume has lost changes, so files can have become older: RC5 of rescan.c. */
void replay_lose_history(struct mount *mount);

/* A program is shown this name. `cached`: the kernel also gets a directory entry for it. */
void replay_shown(struct mount *mount, uint64_t dir, struct bytes name, const struct fs_attr *attr,
                  bool cached);
/* A program is told that this name does not exist. */
void replay_missing(struct mount *mount, uint64_t dir, struct bytes name);
/* For each handle of a directory, also one that an earlier process has given out. */
void replay_directory_opened(struct mount *mount, uint64_t dir);
void replay_directory_closed(struct mount *mount, uint64_t dir);

#endif
