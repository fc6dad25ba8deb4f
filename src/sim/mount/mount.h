/* SPDX-License-Identifier: MIT
 *
 * mount.h: a simulated mount: a model of Linux, and the part of the mount's process that faces it.
 *
 *     program -> system call -> kernel's caches | core/client/kernel -> agent -> client stack
 *                syscalls.c     kernel.c        | process.c
 *
 * Programs name inodes by number, as with open_by_handle_at(2), and keep some of them open.
 *
 * Invariants
 *   SM1  The kernel outlives the process. The next process inherits its references and descriptors,
 *        and executes the unanswered requests again with their tokens.
 *   SM2  The kernel uses a cached item for as long as it was told to, unless it is invalidated.
 *   SM3  A thread applies a reply some time after it was written, within KERNEL_MARGIN_NS.
 *   SM4  The kernel forgets an inode when its last name, descriptor and reply are gone.
 *   SM5  The kernel's clock stands still in suspend. On a real machine, programs race with the
 *        recall that follows. Here, calls that begin before its end use no cache.
 */
#ifndef PACTFS_SIM_MOUNT_H
#define PACTFS_SIM_MOUNT_H

#include "core/base/chance.h"
#include "core/client/options.h"

struct sim_mount;

struct sim_mount_options {
    struct env *env; /* of the machine */
    const struct contract *contract;
    struct chance chance;
    uint32_t threads;
    /* A file that was opened while it had a name has ceased to exist. */
    void (*vanished)(void *ctx, uint64_t ino);
    void *ctx;
};

/* It has no process yet. Env and contract must outlive it. */
struct sim_mount *sim_mount_new(const struct sim_mount_options *options);
/* It has no process. System calls under way never end. */
void sim_mount_free(struct sim_mount *mount);

/* A process begins to serve the kernel, with this session and the executor on top of it. */
void sim_mount_start(struct sim_mount *mount, struct remote *remote, struct executor *executor);
/* The process has died, and its executor has been abandoned. */
void sim_mount_kill(struct sim_mount *mount);

/* A system call of the idle thread with this number; op.code 0 is a sync. request->done runs once,
 * maybe before this returns. The result is valid until the thread's next call. */
void sim_mount_call(struct sim_mount *mount, uint32_t number, struct request *request);
/* Idle threads close all their files. The kernel keeps its names. */
void sim_mount_close_files(struct sim_mount *mount);

/* As remote_options.references, .holds and .recalled. */
void sim_mount_references(const struct sim_mount *mount, struct range_set *inodes);
uint32_t sim_mount_holds(struct sim_mount *mount, uint64_t *inos, uint32_t count);
void sim_mount_recall(struct sim_mount *mount, const uint64_t *inos, uint32_t count,
                      uint64_t token);
/* As remote_options.forked. The system calls under way fail, and later ones count as those of
 * programs that have opened their files again. */
void sim_mount_lose_history(struct sim_mount *mount);
/* The client has changed between the volume and its hoard. */
void sim_mount_recall_all(struct sim_mount *mount);
/* The machine has been suspended for so long. */
void sim_mount_wake(struct sim_mount *mount, uint64_t slept_ns);

#endif
