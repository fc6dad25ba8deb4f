/* SPDX-License-Identifier: MIT
 *
 * write_errors.h: the record of changes that were answered and then failed, after Linux's errseq_t.
 *
 * Invariants
 *   WE1  A failure advances the counter of each inode that the change wrote, directories included.
 *   WE2  An open file's sync reports its inode's failures once, whoever else has been told. A file
 *        that is opened after the first such report hears nothing.
 *   WE3  A sync covers all earlier changes of the mount, so the first after a failure reports it,
 *        whatever its file. If the change's program is fenced instead (journal/fencing.h), only a
 *        sync of the whole mount does.
 *   WE4  A full table never hides a failure: it then counts for every inode, or is reported twice.
 */
#ifndef PACTFS_CLIENT_CACHE_WRITE_ERRORS_H
#define PACTFS_CLIENT_CACHE_WRITE_ERRORS_H

#include "core/replica/request.h"

#define WRITE_ERROR_INODES 256u
#define WRITE_ERROR_FILES  1024u
#define EVERY_INODE        0u

struct write_error {
    uint64_t ino;
    uint64_t counter;   /* at its last failure; 0: there is none */
    uint64_t last_file; /* that WE2 tells */
    uint64_t errno_value;
};

/* Zero at first. The journal stores it as it is: any bytes are a valid one. */
struct write_errors {
    uint64_t counter;
    uint32_t unreported, unreported_fenced; /* WE3: each an errno, or 0 */
    struct write_error every, inodes[WRITE_ERROR_INODES];
    struct write_error_report {
        uint64_t ino, file, counter;
    } reports[WRITE_ERROR_FILES]; /* a ring */
    uint64_t report_count;
};

void write_errors_note(struct write_errors *errors, uint64_t ino, enum err err);
void write_errors_note_fenced(struct write_errors *errors, uint64_t ino, enum err err);
/* What the sync has to report: OK, NOSPC, DQUOT or IO. With OK nothing has changed. */
enum err write_errors_report(struct write_errors *errors, const struct sync_target *target);

#endif
