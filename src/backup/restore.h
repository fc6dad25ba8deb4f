/* SPDX-License-Identifier: MIT
 *
 * restore.h: files out of a backup, into a directory of any file system.
 *
 * Law
 *   RS1  What was there stays as it was, unless the plan (restore_plan.h) replaces it. It makes
 *        room for a file only when that is whole. Nobody is led elsewhere by a symbolic link that
 *        was there.
 *   RS2  What could not be restored, or not whole, is told.
 *   RS3  A file gets its name when all its data is written. What the backup has of a damaged file
 *        is called NAME.damaged, with a number behind it if the backup has that name too.
 *   RS4  A restore keeps a journal (restore_journal.h) in the directory until its end. The same
 *        restore, run again, completes it, and fetches only what has not arrived.
 */
#ifndef PACTFS_CLI_BACKUP_RESTORE_H
#define PACTFS_CLI_BACKUP_RESTORE_H

#include "backup/cursor.h"
#include "backup/restore_plan.h"

/* Of the destination, if its plan has strays. */
#define RESTORE_STRAYS                                                                         \
    "it keeps files that an interrupted restore of another backup has written, and that this " \
    "backup does not have"

struct restore {
    /* in */
    struct chain *chain;      /* after bt_reach */
    const struct chain *goal; /* the backup that was asked for, while `chain` is a snapshot of it */
    const char *dir;          /* made if it is missing */
    uint64_t total;           /* for `progress`: the bytes that it will write; 0: not known */
    bool replace;
    bool never_resumed; /* it needs no journal */
    bool piped;         /* the chain is of chain_open_pipe */
    void (*trouble)(void *ctx, const char *path, const char *what); /* path: within dir */
    void (*progress)(void *ctx, const struct restore *restore);
    void *ctx;
    /* out */
    uint64_t files, bytes, troubles, snapshots;
    uint64_t resumed_files, resumed_bytes; /* of those, the ones that an earlier run has written */
    uint64_t strangers;  /* files that belong to the caller, who may not give them away */
    uint64_t attributes; /* extended attributes that the file system, or the caller, cannot set */
    /* private */
    char draft[32]; /* the name of a file while it is written */
    struct restore_plan plan;
    bool resumes; /* the journal is that of an earlier run */
    bool full;    /* a directory or a link did not fit */
    int top;
    struct dir_cursor cursor;
    bool handed_on; /* a directory that was there gives what is made in it an ACL */
};

/* With a sentence, when nothing could be done, the disk is full (NOSPC), or a pipe ends wrongly. */
enum err restore_run(struct restore *restore, struct store_error *error);

/* Before it; these change nothing. Is `dir` empty, or was it when this restore first began
 * (RS4)? */
bool restore_is_into_empty(struct restore *restore);
/* The plan that restore_run would follow; plan_free follows if it succeeds. With a sentence.
 * `is_new`: `dir` will be a new volume. */
enum err restore_preview(const struct restore *restore, bool is_new, struct restore_plan *out,
                         struct store_error *error);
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
