/* SPDX-License-Identifier: MIT
 *
 * fencing.h: which programs are affected when acknowledged changes are refused (replay.c).
 *
 * Such a program believes in a state that never existed: git would go on to publish a branch whose
 * objects were refused. Its helpers and its script share that belief, so a *program* here is a
 * process group, as far as one user runs it.
 *
 * Invariants
 *   FG1  A program is fenced before the journal has the refusal of its change.
 *   FG2  Every change and sync of a fenced program fails, also after a restart of this process.
 *   FG3  A fence lasts until the program ends, or the kept changes are recovered or discarded.
 *   FG4  A lock may protect any change of the user who took it. Root may act for every user, and
 *        stands for one that is unknown.
 *   FG5  Only a job's lock protects a job's call. Its worker's locks merely detect failures.
 *   FG6  A program that has lost only writes, for lack of space, is also free again when a sync or
 *        write of each of those files has reported that. So it can clean up, as on a local disk.
 *   FG7  A client without a journal is one program. It is fenced until a sync has told it. After a
 *        fork it is fenced for good, because it may remember what the volume has lost.
 */
#ifndef PACTFS_CLIENT_JOURNAL_FENCING_H
#define PACTFS_CLIENT_JOURNAL_FENCING_H

#include "core/base/hash_table.h"
#include "core/replica/request.h"

#define FENCED_MAX 1024u /* with so many, every program counts as fenced */
#define ANY_USER   0u    /* FG4 */

struct remote;

/* The journal stores it up to its last program. */
struct fenced_programs {
    uint64_t count;
    struct program_id programs[FENCED_MAX];
};

struct fencing {
    struct fenced_programs fenced;
    uint64_t looked_ns;
    struct hash_table losses;  /* FG6: of each fenced program, by file */
    struct hash_table lockers; /* by inode: the user who has locked it lately */
};

struct bytes fencing_note(const struct fencing *fencing);
void fencing_load(struct fencing *fencing, struct bytes note); /* any bytes */
void fencing_free(struct fencing *fencing);

void fencing_add(struct remote *remote, struct program_id program);
/* FG6: its write to `ino` is refused for lack of space; it has got an error for `ino`. */
void fencing_add_until_told(struct remote *remote, struct program_id program, uint64_t ino);
void fencing_told(struct remote *remote, struct program_id program, uint64_t ino);
bool fencing_has(const struct remote *remote, struct program_id program);
/* As fencing_has, after FG3. */
bool fencing_bars(struct remote *remote, struct program_id program);
/* Likewise, if the request is a change. */
bool fencing_refuses(struct remote *remote, const struct request *request);
/* Gives the change of a fenced program its error: NOSPC or DQUOT if that was the cause, else IO. */
void fencing_fail(struct remote *remote, struct request *request);
/* FG7: the error with which this operation is to be refused, or OK. */
enum err fencing_of_library(const struct remote *remote, const struct fs_op *op,
                            bool in_transaction);
/* Have all refused changes been recovered or discarded? Needs a journal. */
bool fencing_is_settled(const struct remote *remote);
void fencing_tick(struct remote *remote, uint64_t now);

/* Before any request is executed. */
void fencing_note_lock(struct remote *remote, const struct request *request);
/* FG4: might a lock on this file have protected a change of the program that is not yet made? */
bool fencing_lock_covers(const struct remote *remote, uint64_t ino, struct program_id program);
/* FG5: may a job have locked that file, or with 0 any file? */
bool fencing_job_has_locked(const struct remote *remote, uint64_t ino);

#endif
