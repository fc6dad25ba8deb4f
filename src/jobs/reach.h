/* SPDX-License-Identifier: MIT
 *
 * reach.h: the volumes that a job can reach from its submitter's machine, as fields of its
 * description (core/jobs/job.h).
 */
#ifndef PACTFS_JOBS_REACH_H
#define PACTFS_JOBS_REACH_H

#include "jobs/volumes.h"

/* Adds a volume that the job needs, unless it has that one. */
void reach_require(struct fields *job, const struct mounted_volume *volume);

/* Of a description with its command, variables and directory. Adds the volumes that these name, by
 * their mount points, through links or by relative paths, and the links on the way.
 *
 * A script can reach further volumes in ways that no command line shows. So a job that names a
 * volume, or `uses_files` for another reason, gets all other mounts as optional ones. */
void reach_add_volumes(struct fields *job, bool uses_files);
/* Does the text contain the mount point of a volume? */
bool reach_mentions_volume(const struct mounted_volumes *mounts, const char *text);

#endif
