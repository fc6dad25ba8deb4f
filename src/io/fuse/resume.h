/* SPDX-License-Identifier: MIT
 *
 * resume.h: a mount that goes on in another process. Its owner keeps the device and the ledger open
 * beyond this process (node/mount/keeper.h). The invariants are in resume.c.
 */
#ifndef PACTFS_IO_FUSE_RESUME_H
#define PACTFS_IO_FUSE_RESUME_H

#include "core/lock/lock.h"
#include "io/fuse/interim.h"
#include "io/fuse/ledger.h"

struct mount;

/* For mount_options. All of it stays the owner's. */
struct mount_keeping {
    struct ledger *ledger;
    struct interim *interim; /* that has served `device` so far, or NULL; until mount_resume */
    int device;   /* of a dead process's mount, which mount_open takes over; -1: it mounts */
    int lifeline; /* a pipe that hangs up when no process will serve the mount any more */
    void (*severed)(void *ctx); /* the owner has to close the device everywhere, now */
    void *ctx;
};

struct mount_resumption {
    bool same_session;      /* the client has kept its locks, and detects repeated changes */
    bool faulted;           /* the last process crashed; it was not killed or replaced */
    uint64_t leases_end_ns; /* until then the kernel may use what the last process has told it */
    /* These requests will be executed again. */
    void (*expect)(void *ctx, const uint64_t *uniques, uint32_t count);
    void (*lose)(void *ctx, const struct lock *lock); /* without `same_session`: for each owner */
    void *ctx;
};

/* After mount_open has taken over a device, before the loop runs: first each lock that the client
 * holds, then mount_resume, which executes the unanswered requests. */
void mount_inherit_lock(void *mount, const struct lock *lock);
void mount_resume(struct mount *mount, const struct mount_resumption *how);

int mount_device(const struct mount *mount);
/* How many open files would give errors after a restart: see edition_survives. */
uint32_t mount_fragile_files(struct mount *mount);
/* Has a program locked a file, and not closed it since? */
bool mount_has_lockers(const struct mount *mount);
/* Before a planned restart, which makes that less work: no more requests are read; or again. */
void mount_hold_requests(struct mount *mount, bool hold);
/* About once a second: frees the buffers of a past burst. */
void mount_trim(struct mount *mount);

#endif
