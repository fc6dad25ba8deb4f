/* SPDX-License-Identifier: MIT
 *
 * notifier.h: a second process that makes the calls into the kernel which can wait for the mount.
 *
 * Dropping a page waits, uninterruptibly, until the mount has answered the READ that fills it. A
 * thread of the mount's own process would never end if that process were killed meanwhile: the
 * device stays open as long as the thread lives. The notifier has only a clone of the device. When
 * the mount is gone it answers the remaining requests with errors, which frees its own threads.
 */
#ifndef PACTFS_IO_FUSE_NOTIFIER_H
#define PACTFS_IO_FUSE_NOTIFIER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <uv.h>

#include "core/base/bytes.h"

#define NOTIFIER_NAMES_MAX 4096u /* bytes */

struct mount;
struct notifier;

enum notifier_task {
    NOTIFIER_DROP, /* the inode's pages and attributes; replies under way become void */
    /* Looks up a secret name (entrance.h). The mount answers that LOOKUP with the inode (see
     * notifier_lookup), so the kernel takes its attributes from a reply that is not void. This
     * needs no privilege and no path of the file. */
    NOTIFIER_LOOK,
    NOTIFIER_EXPIRE, /* names in the directory: their next use is a LOOKUP */
    NOTIFIER_UNHASH, /* the same for a kernel without FUSE_EXPIRE_ONLY; it detaches mounts */
};

/* The caller's, until `done` runs. */
struct notifier_job {
    enum notifier_task task;
    uint32_t lane; /* 0: any of the common slots; 1, 2: a slot that is kept for such jobs */
    uint64_t ino;
    struct bytes names;                     /* of the last two tasks: each ends with a NUL */
    void (*done)(struct notifier_job *job); /* once, on the loop, never within notifier_run */
    int error;     /* 0 or an errno; EPIPE: the notifier was killed, and the next job starts one */
    uint64_t size; /* NOTIFIER_LOOK: the file's size in the kernel afterwards */
    bool looked;   /* NOTIFIER_LOOK: the LOOKUP came */
    STAILQ_ENTRY(notifier_job) link;
};

/* The mount must outlive it. No process yet. */
struct notifier *notifier_new(const struct mount *mount);
/* Starts the process unless it runs. 0 or an errno. */
int notifier_start(struct notifier *notifier);
/* Both of the above, for mount->notifier. ECANCELED: the mount is severed. */
int notifier_ensure(struct mount *mount);
/* The process must have been started. */
void notifier_run(struct notifier *notifier, struct notifier_job *job);
/* Ends the process. All jobs are done at once, with ECANCELED. */
void notifier_free(struct notifier *notifier);

/* Is this name the notifier's? Then *job is the job to answer the LOOKUP for, or NULL
 * if the answer is ENOENT: each job is answered once, and the next LOOKUP removes the name. */
bool notifier_lookup(struct notifier *notifier, const char *name, struct notifier_job **job);

#endif
