/* SPDX-License-Identifier: MIT
 *
 * kernel_ops.h: the outputs of the state machine in kernel_cache.h. A FUSE mount implements them
 * (io/fuse/caches.c), and so does the model of a kernel in the tests.
 */
#ifndef PACTFS_CLIENT_KERNEL_OPS_H
#define PACTFS_CLIENT_KERNEL_OPS_H

#include "core/fs/fs.h"

#define KERNEL_NAMES_MAX 4096u /* bytes in one job */

struct kernel_cache;
struct kernel_call;

enum kernel_task {
    KERNEL_DROP,   /* writes back and drops the inode's pages; invalidates its attributes */
    KERNEL_LOOK,   /* makes the kernel ask for the inode: see kernel_look */
    KERNEL_EXPIRE, /* names in the directory: their next use is a LOOKUP */
    KERNEL_UNHASH, /* drops them, which also detaches mounts */
};

/* A job never waits for those of another lane to end: fills.c, FI4. */
enum kernel_lane { KERNEL_LANE_COMMON, KERNEL_LANE_SHRINK, KERNEL_LANE_PEEK };

enum kernel_outcome {
    KERNEL_DONE,
    KERNEL_INTERRUPTED, /* the notifier was killed; another try may succeed */
    KERNEL_FAILED,
};

/* Work for the notifier. It may wait for any lock in the kernel, and so for a reply. */
struct kernel_job {
    enum kernel_task task;
    enum kernel_lane lane;
    uint64_t ino;
    struct bytes names; /* of the last two tasks: each ends with a NUL */
    const struct fs_attr *(*target)(struct kernel_job *job); /* private to kernel_look */
    void (*done)(struct kernel_job *job);
    enum kernel_outcome outcome;
    bool looked;   /* KERNEL_LOOK: the kernel has asked */
    uint64_t size; /* KERNEL_LOOK: the file's size in the kernel afterwards */
};

struct kernel_invalidation {
    uint64_t ino;
    bool listing; /* the directory's pages too */
    bool unknown; /* out: the kernel does not have the inode */
};

/* Invalidations that may wait for an inode's eviction, but for no other machine. */
struct kernel_batch {
    struct kernel_invalidation *items;
    uint32_t count;
    void (*done)(struct kernel_batch *batch);
};

enum kernel_thread_state {
    KERNEL_THREAD_UNKNOWN, /* hidden, or in an uninterruptible sleep */
    KERNEL_THREAD_RUNNABLE,
    KERNEL_THREAD_AT_REST, /* asleep or stopped */
};

struct kernel_user {
    uint32_t uid;      /* without any ID mapping; or KERNEL_NO_UID */
    bool unprivileged; /* it is known to have no capability that overrides ownership */
};

/* A name that the kernel may have. */
struct kernel_dentry {
    uint64_t dir; /* a node ID */
    uint64_t ino; /* 0: it is gone */
    struct bytes name;
    uint32_t saved; /* the last result of kernel_ops.save_name for it, or 0 */
};

struct kernel_ops {
    /* The clock of the kernel's timeouts. Unlike mono_ns it stands still while the machine is
     * suspended, so the owner recalls every inode when the machine wakes. */
    uint64_t (*clock_ns)(const struct kernel_cache *cache);

    /* Invalidates the attributes at once; replies under way become void. */
    void (*invalidate)(struct kernel_cache *cache, struct kernel_invalidation item);
    /* `done` runs once, in a later turn of the loop. False: there is no notifier, and it won't. */
    void (*start_batch)(struct kernel_cache *cache, struct kernel_batch *batch);
    bool (*start_job)(struct kernel_cache *cache, struct kernel_job *job);
    /* The notifier has failed for good, and nothing more is cached. */
    void (*broken)(struct kernel_cache *cache);

    /* A held call goes on; maybe before the function that held it returns. */
    void (*resume)(struct kernel_call *call);
    /* Likewise after kernel_delay: it goes to the agent, or fails with `err`. */
    void (*admit)(struct kernel_call *call, enum err err);
    /* Work without a call begins or ends. Meanwhile the cache must not be freed. */
    void (*busy)(struct kernel_cache *cache, bool begins);

    bool (*thread_has_ended)(struct kernel_cache *cache, uint32_t who);
    /* Adds the processor time that the thread has used to *ticks. */
    enum kernel_thread_state (*thread_state)(struct kernel_cache *cache, uint32_t who,
                                             uint64_t *ticks);
    /* It may be slow. */
    struct kernel_user (*user_of)(struct kernel_call *call);

    /* The inode is about to change: for caches in the client, such as read-ahead. */
    void (*doubt)(struct kernel_cache *cache, uint64_t ino);
    /* Does the inode's version depend on who asks? Then the kernel may keep nothing of it. */
    bool (*varies)(struct kernel_cache *cache, uint64_t ino);
    /* Keeps the name for the next process's kernel_inherit_name, in place of its last state.
     * Returns a number for it, or 0. May be NULL. */
    uint32_t (*save_name)(struct kernel_cache *cache, const struct kernel_dentry *dentry);
};

#endif
