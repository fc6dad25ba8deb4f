/* SPDX-License-Identifier: MIT
 *
 * job.h: the description of a job. Its owner writes it and a worker, maybe root, acts on it, so
 * job_check trusts nothing. The fields (fields.h) bind its resources:
 *
 *     version     JOB_VERSION; JOB_VERSION_SUBDIR if it needs a volume with a subdir
 *     arg...      the command                             by value
 *     env...      NAME=VALUE                              by value
 *     volume...   "UUID PATH": where the job sees it      by identifier
 *     optional... likewise, but the job also runs on a worker that lacks this volume
 *     subdir      directly behind a volume: the directory of it that is at PATH, as "/a/b"
 *     readonly    likewise: the submitter's mount is read-only
 *     link...     the path of a symbolic link of the submitter's machine that leads to a volume
 *     target      directly behind a link: where it leads
 *     umask       the submitter's, in decimal
 *     needs       a selector of node labels               by type
 *     dir         the working directory
 *     on          the name of the only machine that may run it
 *     near        the UUID of a volume, whose reads that machine must answer
 *     checkpoint  "criu", or the signal that asks the program for its own: "USR1"
 */
#ifndef PACTFS_CORE_JOBS_JOB_H
#define PACTFS_CORE_JOBS_JOB_H

#include "core/base/err.h"
#include "core/jobs/fields.h"

#define JOB_VERSION        1u
#define JOB_VERSION_SUBDIR 2u /* workers of release 0.3 leave such a job alone */
#define JOB_VERSION_NEWEST JOB_VERSION_SUBDIR
#define JOB_ID_LEN         16u /* hexadecimal digits, in the order of submission */
#define JOB_UUID_LEN       32u
#define JOB_VOLUMES_MAX    16u /* that it needs */
#define JOB_PATHS_MAX      64u /* of all its volumes and links */
#define JOB_CRIU           "criu"
#define JOB_EXIT_SAVED     85 /* the program has written its checkpoint, as in HTCondor */

/* In the sandbox. */
#define JOB_IN  "/job/in"
#define JOB_OUT "/job/out"

/* What a job sees of the worker's machine, read-only. Ended by NULL. */
extern const char *const job_system_dirs[];

struct job_volume {
    char uuid[JOB_UUID_LEN + 1];
    const char *path;   /* the job's */
    const char *subdir; /* "": the volume's root */
    bool optional, read_only;
};

bool job_id_valid(const char *id);

/* DECODE, with a sentence: no worker may run it. */
enum err job_check(const struct fields *job, struct store_error *error);

/* Of a checked job, as fields_next. */
bool job_next_volume(const struct fields *job, uint32_t *at, struct job_volume *out);
bool job_next_link(const struct fields *job, uint32_t *at, const char **path, const char **target);
bool job_uses_criu(const struct fields *job);

/* The place of a checkpoint signal's name among HUP, INT, TERM, USR1 and USR2; -1: it is none. */
#define JOB_SIGNALS 5
int job_signal_index(const char *name);

/* Is the clean path `inner` the same as `outer`, or below it? Every path is below "". */
bool job_path_within(const char *inner, const char *outer);

#endif
