/* SPDX-License-Identifier: MIT
 *
 * interrupts.h: calls that are answered early, because the volume is unreachable or lets them wait.
 *
 * Once the mount has read a request, Linux lets its program neither handle a signal nor die before
 * the reply. It sends one FUSE_INTERRUPT, which does not say what the signal was.
 */
#ifndef PACTFS_IO_FUSE_INTERRUPTS_H
#define PACTFS_IO_FUSE_INTERRUPTS_H

#include <stdbool.h>
#include <stdint.h>

struct call;
struct mount;

/* A wait is given this long to end by itself while the volume answers. */
#define INTERRUPT_OVERDUE_NS UINT64_C(2000000000)

/* FUSE_INTERRUPT has come for this request. */
void interrupt_request(struct mount *mount, uint64_t unique);
/* After mount_sever: no program can release a lock any more, so no call may wait for one. */
void interrupt_all_locks(struct mount *mount);
/* Examines the waiting calls and the backlog soon, and then for as long as necessary. */
void interrupts_watch(struct mount *mount);
/* The same in the loop's next turn. `mount` is a struct mount. */
void interrupts_wake(void *mount);

/* The errno for an interrupted request that cannot be taken back, or 0 if it has to wait. */
int interrupt_verdict(uint32_t who, uint64_t interrupted_ns);
/* The same for one that no process has begun to execute. */
int interrupt_unbegun(uint32_t opcode, uint32_t who, uint64_t interrupted_ns);
/* True if the call changes nothing, and is not part of a system call that has changed something. */
bool call_only_reads(const struct call *call);

/* Before a FLUSH runs that only releases locks: close(2) does not wait for an outage to end. */
void interrupt_hurry(struct call *call);
/* Before a GETATTR runs: umount(8) and df(1) get the root's last attributes in an outage. */
void interrupt_spare_root(struct call *call);

#endif
