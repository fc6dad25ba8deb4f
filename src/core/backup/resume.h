/* SPDX-License-Identifier: MIT
 *
 * resume.h: how a backup uses the data that interrupted uploads have sent.
 *
 * An upload sends data in the order of inodes and offsets, and a checkpoint says how far it has
 * come. Its state of the volume may be gone afterwards. So the next backup reads a new state, has
 * all of its own metadata, and leaves out the data that an upload has and that is unchanged since.
 * A restore looks for data in the backup, then in those uploads, newest first, then in the base.
 *
 * Invariants
 *   RU1  A backup resumes only an upload with the same base, whose state is an ancestor of its own.
 *   RU2  An upload counts only for data before its checkpoint, of inodes that are not in its AGAIN.
 */
#ifndef PACTFS_CORE_BACKUP_RESUME_H
#define PACTFS_CORE_BACKUP_RESUME_H

#include "core/backup/base.h"

#define RESUME_UPLOADS_MAX 128u /* of one backup; a restore has them all open */

struct resumed_upload {
    uint64_t at; /* its state */
    struct backup_reached reached;
    uint64_t *again; /* sorted; owned */
    uint32_t again_count;
};

/* Zero it to begin. */
struct resume {
    struct resumed_upload uploads[RESUME_UPLOADS_MAX]; /* each has resumed the next */
    uint32_t count;
};

/* RU1 */
bool resume_is_possible(const struct backup_begin *checkpoint, const struct backup_begin *next,
                        struct backup_reading reading);
/* Adds the next older upload. False: there are too many. */
bool resume_add(struct resume *resume, const struct backup_begin *checkpoint, const uint64_t *again,
                uint32_t again_count);
/* RU2: the state as of which the uploads have the byte at this offset; 0: they lack it. It does not
 * grow with the offset. */
uint64_t resume_state_of(const struct resume *resume, uint64_t ino, uint64_t offset);
/* The bytes of data in the uploads. */
uint64_t resume_bytes(const struct resume *resume);
/* The uploads stay as long as the backup, so they must not be mostly data that it does not need. */
bool resume_is_worthwhile(const struct resume *resume, uint64_t reused_bytes);
/* It is empty afterwards. */
void resume_clear(struct resume *resume);

#endif
