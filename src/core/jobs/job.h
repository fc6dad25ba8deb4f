/* SPDX-License-Identifier: MIT
 *
 * job.h: the description of a job. Its owner writes it and a worker, maybe root, acts on it, so
 * job_check trusts nothing. The fields (fields.h) bind its resources:
 *
 *     version     the lowest that a worker must know: see job_version
 *     arg...      the command                             by value
 *     env...      NAME=VALUE                              by value
 *     program     the file that the submitter's shell would run for the command
 *     digest      a checksum of that file, unless it is in a volume
 *     shadow...   a program in the submitter's PATH that hides another of its name. If the job
 *                 cannot see it, a script in job_shadow_dir fails in place of that other one
 *     locale      "yes": the submitter's machine has the locale that the variables name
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
 *     memory      the most that all its processes may use, in bytes
 *     timeout     the longest that it may run, in milliseconds
 *     grace       from SIGTERM to SIGKILL, in milliseconds
 */
#ifndef PACTFS_CORE_JOBS_JOB_H
#define PACTFS_CORE_JOBS_JOB_H

#include "core/base/err.h"
#include "core/jobs/fields.h"

#define JOB_VERSION        1u
#define JOB_VERSION_SUBDIR 2u /* workers of release 0.3 leave such a job alone */
#define JOB_VERSION_LIMITS 3u /* so do those of 0.4 */
#define JOB_VERSION_NEWEST JOB_VERSION_LIMITS
#define JOB_ID_LEN         16u /* hexadecimal digits, in the order of submission */
#define JOB_UUID_LEN       32u
#define JOB_VOLUMES_MAX    16u /* that it needs */
#define JOB_PATHS_MAX      64u /* of all its volumes and links */
#define JOB_CRIU           "criu"
#define JOB_EXIT_SAVED     85  /* the program has written its checkpoint, as in HTCondor */
#define JOB_EXIT_TIMEOUT   124 /* as of timeout(1) */
#define JOB_EXIT_MEMORY    137 /* as after the kernel's OOM killer */
#define JOB_GRACE_MS       10000u

/* In the sandbox. */
#define JOB_IN      "/job/in"
#define JOB_OUT     "/job/out"
#define JOB_SHADOWS "/job/shadows"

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
/* The lowest version whose workers honour all that the job demands. */
uint32_t job_version(const struct fields *job);
/* `cancellation` is the status of its result, which may override the job's own; or NULL. */
uint64_t job_grace_ms(const struct fields *job, const struct fields *cancellation);
/* The name of the directory in JOB_SHADOWS that follows the first `len` bytes of `dir` in PATH. */
const char *job_shadow_dir(const char *dir, size_t len, char name[JOB_ID_LEN + 1]);
/* Is the clean path in one of job_system_dirs? */
bool job_path_of_system(const char *path);

/* The place of a checkpoint signal's name among HUP, INT, TERM, USR1 and USR2; -1: it is none. */
#define JOB_SIGNALS 5
int job_signal_index(const char *name);

/* Is the clean path `inner` the same as `outer`, or below it? Every path is below "". */
bool job_path_within(const char *inner, const char *outer);

#endif
