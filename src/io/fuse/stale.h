/* SPDX-License-Identifier: MIT
 *
 * stale.h: what the kernel knew before the volume lost changes that this mount had seen
 * (core/client/session/position.h). The volume's files keep their numbers, so only the mount can
 * tell an old descriptor from a new one. Only in a shared mount.
 *
 * Definitions
 *   stale    of a descriptor, a call or a process: it is older than the last such loss
 *   doubted  of an inode that the kernel has known since before that loss: its number may now be
 *            another file's
 *
 * Invariants
 *   SL1  No request through a stale descriptor, and no stale call, reaches the volume. Closing and
 *        unlocking do. A page that a stale mapping has changed is kept instead.
 *   SL2  No other request about a doubted inode does, before its time of birth has been compared.
 *        If the file was open, only a LOOKUP ends the doubt: fchmod(2) names no descriptor.
 *   SL3  That LOOKUP has another generation. So Linux fails every call on the old inode by itself,
 *        and new descriptors share no page with stale mappings.
 *   SL4  Linux would discard that inode's dirty pages. So lookups wait until all pages have been
 *        written back and dropped.
 *   SL5  A stale process changes nothing, and opens no file for writing, whether or not it has used
 *        the mount: another may have told it what was lost. Its later children are not stale,
 *        because a shell opens a new program's output between fork and exec. A hidden caller
 *        (callers.h) cannot be dated, and a job's worker is exempt as in LF5 of lock_fence.h.
 *   SL6  On a multi-site volume no process becomes stale. The changes return with their site and
 *        are merged, and the contract promises writes meanwhile.
 */
#ifndef PACTFS_IO_FUSE_STALE_H
#define PACTFS_IO_FUSE_STALE_H

#include "core/fs/fs.h"
#include "io/fuse/callers.h"

struct call;
struct mount;

struct stale {
    uint64_t files;  /* descriptors up to this number are */
    uint64_t ticks;  /* processes that started before this caller_ticks_now are */
    uint16_t losses; /* so far */
    uint32_t drops;  /* SL4: under way */
    bool resumes;    /* the requests that are dispatched now are older than the last loss */
    struct call *waiting;
    struct stale_cleared { /* spares a thread that makes many changes the system calls */
        uint32_t who;
        uint64_t until_ns;
    } cleared[RECENT_CALLERS];
};

/* For the request in mount->current. True: it has been answered. */
bool stale_refuses(struct mount *mount);
/* SL5, for a change. */
bool stale_bars(struct call *call);
/* In call_run. True: the call has failed, or call_run is repeated later. */
bool stale_delays(struct call *call);
/* Just before the call goes to the agent. True: it has its error instead. */
bool stale_fails(struct call *call);
/* The call has its result. */
void stale_answered(struct call *call);
/* As agent_ref, for the inode that the call's reply names. Before entry_param. */
void stale_ref(struct call *call, const struct fs_attr *attr);
/* SL3: the generation to tell the kernel. */
uint32_t stale_generation(const struct mount *mount, const struct fs_attr *attr);
/* Before the requests of an earlier process are dispatched; `resumes` has to be reset after. */
void stale_inherit(struct mount *mount);

#endif
