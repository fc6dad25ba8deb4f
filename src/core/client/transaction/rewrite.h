/* SPDX-License-Identifier: MIT
 *
 * rewrite.h: all of a file, as one transaction sees it, becomes the contents of a file in another,
 * which commits. So a version takes the place of another whole, or stands beside it.
 */
#ifndef PACTFS_AGENT_REWRITE_H
#define PACTFS_AGENT_REWRITE_H

#include "core/client/transaction/isolated.h"

struct rewriting {
    struct isolated *from; /* in: has begun */
    struct executor *inner;
    struct fs_attr attr; /* in: the file in `from`: its inode, size, times */
    uint32_t set;        /* in: FS_SET_* of what is taken over besides */
    uint64_t ino;        /* in: the file that is written anew; 0: one is made; out: its number */
    uint64_t parent;     /* in: of one that is made, with its name, which must live until `done` */
    struct bytes name;
    /* in: who closes it (fs/closed.h), or NULL; and 1 + the number of the version that it began
     * from, 0: the last one */
    const char *machine;
    uint64_t began;
    uint64_t txn;               /* in: a number for the transaction, never used before */
    struct fs_attr written;     /* out: the file as the commit leaves it */
    void (*commits)(void *ctx); /* in: `written` is set, and the commit follows */
    /* in: once. EXIST: the name is taken; STALE: the file, or directory, is gone; else as
     * isolated_commit */
    void (*done)(void *ctx, enum err err);
    void *ctx;
    /* private */
    struct isolated to;
    struct request request;
    uint8_t *data;
    uint64_t at;
    uint32_t attempts;
    enum err err;
    int step;
    bool made;
};

void rewrite(struct rewriting *rewriting);

#endif
