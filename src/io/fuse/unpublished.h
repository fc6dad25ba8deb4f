/* SPDX-License-Identifier: MIT
 *
 * unpublished.h: the files of session semantics that were closed, and are not published. A program
 * does not hear of that if the kernel closes the file at its exit, or reports the last close late.
 * A job's worker must know (STATE_ATTRIBUTE), and tells its job from others by the PID namespace.
 */
#ifndef PACTFS_IO_FUSE_UNPUBLISHED_H
#define PACTFS_IO_FUSE_UNPUBLISHED_H

#include "core/jobs/fields.h"

#define UNPUBLISHED_KEPT 64u

/* Zero it to begin. */
struct unpublished {
    uint64_t under_way; /* after their last close has returned */
    uint64_t count;     /* of failures; the latest are kept */
    struct unpublished_file {
        uint64_t pid_namespace; /* of the process that closed it; 0: unknown */
        bool heard;             /* close(2) has returned the error to it */
    } latest[UNPUBLISHED_KEPT];
};

/* Publishing has failed while the process `who` waits in a close; 0: none waits. */
void unpublished_note(struct unpublished *unpublished, uint32_t who);
/* Adds the fields "publishing", "unpublished", "refused" and "dropped" of STATE_ATTRIBUTE. */
void unpublished_describe(const struct unpublished *unpublished, struct fields *out);

#endif
