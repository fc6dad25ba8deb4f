/* SPDX-License-Identifier: MIT
 *
 * originals.h: the files outside a transaction that its command may be moving in. mv(1) copies such
 * a file and deletes it at once, so a rollback would discard the only copy.
 *
 * Invariants
 *   TO1  Before a program creates a file in the transaction, each outside file that it has open for
 *        reading is held by a descriptor, which keeps its data if it is deleted.
 *   TO2  A file that was made during the attempt is held only for mv. Others take it as temporary.
 *   TO3  Putting a file back replaces nothing, follows no symbolic link, and has only the rights of
 *        the command's user.
 *   TO4  Before mv creates anything in the transaction, all that its operands name outside is held,
 *        of every type, with the trees below.
 *   TO5  By then each file that is held for mv also has a spare on disk (spares.h), which outlasts
 *        a crash. It goes only after a commit, or when all originals are back durably. Other
 *        programs get none: they mostly just read, and a link changes a file's ctime.
 */
#ifndef PACTFS_CLI_TXN_ORIGINALS_H
#define PACTFS_CLI_TXN_ORIGINALS_H

#include <time.h>

#include "cli/txn/spares.h"
#include "core/base/hash_table.h"
#include "core/base/text.h"
#include "node/mount/mounting.h"

/* Zero it to begin. */
struct txn_originals {
    const char *points[MOUNTING_OTHERS + 1]; /* where the views are mounted */
    dev_t views[MOUNTING_OTHERS + 1];
    uint32_t count;
    bool knows_views;
    struct text view_points; /* in the command's namespace too: mv_operands.h */
    struct timespec began;
    struct hash_table files;
    struct hash_table runs; /* of mv, for which TO4 is done */
    struct txn_spares spares;
};

/* What became of the originals, for the user. */
struct txn_returned {
    uint32_t restored, failed;
    uint32_t renamed;     /* older than the attempt, and back under another name */
    uint32_t directories; /* that were not held, and were made again for restored files */
    char first[1024];     /* the path of the first that failed, or else that was restored */
    int failure;          /* its errno */
    char narrowed[1024];  /* one that is back without its group or ACL, and so private; or empty */
    char refused[1024];   /* one for which TO5 has stopped mv, with the cause; or empty */
    char spares[1024];    /* a directory of those that stay; or empty */
};

/* When an attempt begins. `point` must outlive it. */
void txn_originals_add_view(struct txn_originals *originals, const char *point);
/* TO1, TO4, TO5, before `thread` creates a file. `attempt` is a process in whose namespace the
 * views are. It asks no view anything. False: the thread is moving a file, and must not go on. */
bool txn_originals_hold(struct txn_originals *originals, uint32_t attempt, uint32_t thread,
                        struct txn_returned *out);
/* After an attempt that has not committed: puts back those that were deleted, and adds to `out`. */
void txn_originals_restore(struct txn_originals *originals, struct txn_returned *out);

#endif
