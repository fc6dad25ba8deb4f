/* SPDX-License-Identifier: MIT
 *
 * callers.h: what a request does not say about the thread that made it.
 *
 * The only source is /proc, which does not show a caller outside the mount's PID namespace: such a
 * caller is *hidden*. Whoever asks here must be safe without an answer.
 */
#ifndef PACTFS_IO_FUSE_CALLERS_H
#define PACTFS_IO_FUSE_CALLERS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/replica/request.h"

struct call;
struct fuse_init_in;
struct fuse_init_out;
struct mount;

/* Once a mount allows ID mappings, only requests that create an inode carry user and group IDs.
 * All others carry this one, which has no privilege and owns nothing. */
#define CALLER_NO_ID UINT32_MAX

#define RECENT_CALLERS 16u

/* Spares a thread that makes many changes the system calls. */
struct recent_caller {
    uint32_t who;
    uint64_t until_ns;
    struct program_id program;
};

enum caller_fate { CALLER_HIDDEN, CALLER_LIVES, CALLER_KILLED };

/* `who` is the thread ID in a request. */
bool caller_is_hidden(uint32_t who);
/* KILLED: a fatal signal is pending or delivered, so the program will never see a reply. */
enum caller_fate caller_fate(uint32_t who);
/* Is a signal pending that ends the program, or that asks it to end: SIGINT or SIGTERM? */
bool caller_is_told_to_end(uint32_t who);
/* Is it known to have none of these capabilities, which are bits 1 << CAP_*? */
bool caller_lacks(uint32_t who, uint32_t capabilities);

enum caller_place { CALLER_ELSEWHERE, CALLER_WITHIN, CALLER_RUNNING };
/* Does it wait within a kernel function whose name contains one of `functions`? RUNNING: it has
 * not gone to sleep yet. Only the host's root can see that; others get ELSEWHERE. */
enum caller_place caller_place(uint32_t who, const char *const *functions); /* ended by NULL */

/* Replaces CALLER_NO_ID in the call's credentials by the caller's IDs, unless it is hidden. No ID
 * mapping applies, so a container's root is not the volume's. Takes some microseconds. */
void caller_identify(struct call *call);
/* Before a call runs: the same, if its operation or `pactfs top` needs the user. Names the
 * program of a change, a lock or a sync. */
void caller_complete(struct call *call);

/* Adds to the answer to FUSE_INIT: allows ID mappings if no caller is expected to be hidden. */
void callers_init(struct mount *mount, const struct fuse_init_in *in, struct fuse_init_out *out);

/* By the name of its program. False also if it is hidden. */
bool caller_runs(uint32_t who, const char *program);

/* Is the entry `name` of `folder`, an open /proc/PID/fd, this file of the mount? */
bool descriptor_leads_to(const struct mount *mount, int folder, const char *name, uint64_t ino);

struct caller_kin {
    uint32_t process, parent; /* parent 0: it has none */
};
/* Of a thread or a process. False: it is hidden, or gone. */
bool caller_kin(uint32_t who, struct caller_kin *out);

/* The present on the clock by which Linux dates the start of a process. A tick is 10 ms. */
uint64_t caller_ticks_now(void);
/* Did its process start before that tick? False also if it is hidden, or one of the kernel's
 * workers, which act for any process. */
bool caller_started_before(uint32_t who, uint64_t ticks);

#endif
