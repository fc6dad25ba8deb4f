/* SPDX-License-Identifier: MIT
 *
 * settled.h: when a file is here as programs have written it.
 */
#ifndef PACTFS_IO_FUSE_SETTLED_H
#define PACTFS_IO_FUSE_SETTLED_H

#include <stdint.h>
#include <sys/queue.h>

struct call;
struct mount;
struct settling;

struct settlings {
    LIST_HEAD(, settling) waiting;
    uint64_t questions; /* asked so far */
};

/* Makes the kernel write back what it holds of the call's file; next(call) runs once, later, on the
 * loop, when all that has been written into it before has taken effect. */
void settled_file(struct call *call, void (*next)(struct call *call));
/* The same when the kernel has been made to write back already. */
void settled_queue(struct call *call, void (*next)(struct call *call));

/* A write of a mount that is not shared begins, has ended. */
void settled_begun(struct call *call);
void settled_ended(struct call *call);

/* wire.c: asks something about an inode that the kernel answers with a request, behind all that it
 * has queued: settled_heard gets the number then. 0 or an errno. */
int wire_question(struct mount *mount, uint64_t ino, uint64_t question);
void settled_heard(struct mount *mount, uint64_t question);

#endif
