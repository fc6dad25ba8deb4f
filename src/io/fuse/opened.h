/* SPDX-License-Identifier: MIT
 *
 * opened.h: what is known of each open file, where sharing depends on it (`share` of a contract).
 * Those that say nothing here are like any other.
 */
#ifndef PACTFS_IO_FUSE_OPENED_H
#define PACTFS_IO_FUSE_OPENED_H

#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "core/replica/open_version.h"
#include "core/replica/request.h"
#include "io/fuse/own_version.h"
#include "io/os/job_lease.h"

struct call;
struct mount;
struct edition;

/* In the number of an open file: it was opened with O_SYNC or O_DSYNC. */
#define OPENED_SYNC (UINT64_C(1) << 63)
/* Likewise: it reads through the page cache (pages.c). */
#define OPENED_CACHED (UINT64_C(1) << 62)
/* Likewise: the replicas have permitted its opening under root squash (restricted.c). */
#define OPENED_PERMITTED (UINT64_C(1) << 61)
/* The whole number of a file that the replayer has opened (replay/gate.c). */
#define OPENED_REPLAYED (UINT64_C(1) << 60)
/* In the number of an open file: execve(2) has opened it (programs.c). */
#define OPENED_EXECUTED (UINT64_C(1) << 59)
/* Without such flags. */
#define OPENED_NUMBER ((UINT64_C(1) << 56) - 1)

struct opened {
    RB_ENTRY(opened) link;
    uint64_t file; /* its number: fuse_file_info.fh */
    uint64_t ino;
    struct edition *edition;     /* what it shows, see session.c; or NULL */
    struct fs_handle handle;     /* judged.c */
    struct open_version version; /* that it has used last */
    uint32_t pid;                /* the thread that opened it */
    uint32_t writer;             /* session.c: the thread that last wrote; 0 after its close */
    struct job_lease_name lease; /* of the job that opened it, if any */
    bool writes;                 /* it is open for writing */
    bool written;                /* since the last version was made: closing.c */
    /* own_version.c */
    RB_ENTRY(opened) followed_link;
    LIST_ENTRY(opened) moved_link;
    uint64_t used;  /* last, in the mount's count; 0: it is not followed */
    uint32_t user;  /* the thread that did */
    uint8_t number; /* ref_note.number of the kernel's inode that it was opened by */
};
RB_HEAD(opened_files, opened);

/* Of a file that is opened with these flags: no other has it. */
uint64_t opened_number(struct mount *mount, int flags);
struct sync_target opened_sync_target(const struct mount *mount, uint64_t ino, uint64_t file);
/* Hands a change that is made through an open file to the agent, as call_run. Where `reply` is to
 * say that it is durable, it runs when that is so. */
void opened_change(struct call *call, const struct fuse_file_info *fi,
                   void (*reply)(struct call *call));

/* A new one, zero but for its number and inode. */
struct opened *opened_add(struct mount *mount, uint64_t file, uint64_t ino);
/* NULL: nothing is known of it. */
struct opened *opened_find(struct mount *mount, uint64_t file);
/* Each of them; NULL: the first, or there is no other. */
struct opened *opened_next(struct mount *mount, struct opened *opened);
void opened_remove(struct mount *mount, struct opened *opened);
/* All of them, as if they had been closed, and nothing published. Sets mount_closed.unpublished. */
void opened_free(struct mount *mount);

#endif
