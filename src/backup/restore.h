/* SPDX-License-Identifier: MIT
 *
 * restore.h: files out of a backup, into a directory of any file system.
 *
 * Law
 *   RS1  What was there stays as it was, unless `replace` says otherwise: only then a file of the
 *        same name makes room, when the one that takes its place is whole. Nobody is led elsewhere
 *        by a symbolic link that was there.
 *   RS2  What could not be restored, or not whole, is told.
 *   RS3  A file gets its name when all its data is written. What the backup has of a damaged file
 *        is called NAME.damaged, with a number behind it if the backup has that name too.
 *   RS4  A restore into an empty directory leaves a marker there until it has reached its end. The
 *        same restore, run again, completes it, and writes the files of the earlier run anew.
 */
#ifndef PACTFS_CLI_BACKUP_RESTORE_H
#define PACTFS_CLI_BACKUP_RESTORE_H

#include "backup/chain.h"
#include "backup/cursor.h"

struct restore {
    /* in */
    struct chain *chain;      /* after bt_reach */
    const struct chain *goal; /* the backup that was asked for, while `chain` is a snapshot of it */
    const char *dir;          /* made if it is missing */
    uint64_t total;           /* for `progress`: the bytes that it will write; 0: not known */
    bool replace;
    bool piped; /* the chain is of chain_open_pipe */
    void (*trouble)(void *ctx, const char *path, const char *what); /* path: within dir */
    void (*progress)(void *ctx, const struct restore *restore);
    void *ctx;
    /* out */
    uint64_t files, bytes, troubles, snapshots;
    uint64_t strangers;  /* files that belong to the caller, who may not give them away */
    uint64_t attributes; /* extended attributes that the file system, or the caller, cannot set */
    /* private */
    char draft[32];  /* the name of a file while it is written */
    char marker[64]; /* RS4 */
    bool marked;     /* the marker is there */
    bool resumes;    /* it is that of an earlier run */
    bool full;       /* a directory or a link did not fit */
    int top;
    struct dir_cursor cursor;
    bool handed_on; /* a directory that was there gives what is made in it an ACL */
};

/* With a sentence, when nothing could be done, the disk is full (NOSPC), or a pipe ends wrongly. */
enum err restore_run(struct restore *restore, struct store_error *error);

/* Before it; these change nothing. Is `dir` empty, or was it when this restore first began
 * (RS4)? */
bool restore_is_into_empty(struct restore *restore);
/* Calls each(ctx, path) for the backup's files whose names are taken in `dir`. */
void restore_each_existing(struct restore *restore, void (*each)(void *ctx, const char *path),
                           void *ctx);
/* The bytes of data in the reached files of a tree. */
uint64_t restore_total(const struct tree *tree);

/* --- for replay.c; failures are told --- */

/* Reads the rest of a piped chain. With a sentence. */
enum err restore_finish_pipe(struct restore *restore, struct store_error *error);
void restore_tell(struct restore *restore, const struct tree_node *node, const char *what);
/* Creates the file, with its data and metadata, under this name. CORRUPT: the backup lacks some of
 * it. */
enum err restore_inode(struct restore *restore, struct tree_node *node, int dir, const char *name);
/* These set owner, mode, attributes and times; the second of a file that cannot be opened. */
void restore_metadata(struct restore *restore, const struct tree_node *node, int fd);
void restore_metadata_at(struct restore *restore, const struct tree_node *node, int dir,
                         const char *name);

#endif
