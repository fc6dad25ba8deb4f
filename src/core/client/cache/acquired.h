/* SPDX-License-Identifier: MIT
 *
 * acquired.h: what a machine may show again until a program locks something, with `sync = weak`,
 * `release` and `entry`. The law is in acquired.c.
 */
#ifndef PACTFS_AGENT_ACQUIRED_H
#define PACTFS_AGENT_ACQUIRED_H

#include <stdbool.h>

#include "core/base/stamp.h"

struct fs_op;
struct fs_result;
struct lock;
struct remote;

struct acquired {
    struct stamp all; /* nothing older is shown any more */
    struct stamp *of; /* nor this, of some inodes: by hash; NULL: of none */
};

/* Is the answer, from this state, as good as when it came? */
bool acquired_allows(const struct remote *remote, const struct fs_op *op,
                     const struct fs_result *result, struct stamp state);
/* The same, as far as changes of single inodes tell. */
bool acquired_unchanged(const struct remote *remote, const struct fs_op *op,
                        const struct fs_result *result, struct stamp state);
/* Answers about this inode from before `state` are outdated: memo.c, ME7. */
void acquired_outdate(struct remote *remote, uint64_t ino, struct stamp state);
/* It is shown to a program, or says what a program here has changed. */
void acquired_shown(struct remote *remote, const struct fs_op *op, const struct fs_result *result,
                    struct stamp state);
/* With SYNC_ALWAYS the same, where a change of this machine made a new state: memo.c, ME4. */
void acquired_changed(struct remote *remote, const struct fs_op *op, const struct fs_result *result,
                      struct stamp state);
/* The primary has answered a request for this lock, or to give it back. / A sync has ended. */
void acquired_lock(struct remote *remote, const struct lock *lock);
void acquired_sync(struct remote *remote);
void acquired_free(struct acquired *acquired);

#endif
