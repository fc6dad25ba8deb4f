/* SPDX-License-Identifier: MIT
 *
 * job.h: a call on its way, as the files that carry it out see it.
 *
 * Each step asks for one operation of the file service and names the next step: `then`, which runs
 * once the answer is here.
 */
#ifndef PACTFS_LIB_JOB_H
#define PACTFS_LIB_JOB_H

#include "lib/private.h"

struct job {
    struct request request; /* comes first */
    struct pactfs *volume;
    struct pactfs_call *call;
    struct job *next; /* while it is free */
    void (*then)(struct job *job);
    void (*walked)(struct job *job); /* the path has been */
    void (*act)(struct job *job);    /* the file is open */
    char *path;                      /* of its own: what is walked, with the links that were met */
    size_t at;                       /* in the path */
    uint64_t dir, ino;               /* ino 0: nothing has that name */
    struct fs_attr attr;
    char name[FS_NAME_MAX + 1];
    uint32_t links;
    bool follows, parent; /* the last name, too; parent: it is not looked up */
    struct job *looking;  /* others of the transaction that look a name up */
    struct job *same;     /* those that wait for what this one finds */
    uint64_t dir2;        /* of path2 */
    char name2[FS_NAME_MAX + 1];
    size_t moved;                /* bytes */
    bool made;                   /* the file, by this call */
    uint64_t began_ms, asked_ms; /* of a wait for a token, and of its last attempt */
};

/* --- job.c --- */

int job_number(enum err err); /* of errno(3), negative */
/* The call has its result: the job is not to be touched any more. */
void job_finish(struct job *job, int64_t result);
void job_report(struct job *job); /* the answer is all there is to say */
/* The next operation, to be filled; what the last one answered is gone. */
struct fs_op *job_op(struct job *job, enum fs_code code, uint64_t ino);
void job_ask(struct job *job, void (*then)(struct job *job));
/* Of an operation that changes names: as the call asks for it. */
uint32_t job_level(const struct job *job);
/* Asks for all that was answered to be durable. */
void job_sync(struct job *job, void (*then)(struct job *job));

/* --- walk.c --- */

/* Then `walked`, with dir and name, and ino and attr unless `parent`. */
void job_walk(struct job *job, const char *path, void (*walked)(struct job *job));
/* The transaction has changed the size of this inode, or (0) names. */
void job_unlearn(struct pactfs_txn *txn, uint64_t ino);

/* --- what calls are about: each begins a job whose operation is its own --- */

void file_begin(struct job *job);  /* files.c */
void name_begin(struct job *job);  /* names.c */
void txn_begin(struct job *job);   /* transactions.c */
void token_begin(struct job *job); /* tokens.c */
void watch_begin(struct job *job); /* watches.c */

/* moments.c: a transaction that reads the volume as it was */
void moment_open(struct job *job);
void moment_open_snapshot(struct job *job, uint64_t number);
void moment_close(struct job *job);
/* snapshots.c: a call on the list of them; BEGIN of one, by its name */
void snapshot_begin(struct job *job);
void snapshot_open(struct job *job);

#endif
