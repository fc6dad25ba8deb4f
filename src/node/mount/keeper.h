/* SPDX-License-Identifier: MIT
 *
 * keeper.h: a standby process that becomes the mount's next process when this one dies.
 *
 * The keeper is a child that only holds descriptors, above all /dev/fuse, so that the kernel makes
 * programs wait instead of failing their calls. Its command line is KEEPER_TITLE and the process ID
 * of the mount. The invariants are in keeper.c.
 */
#ifndef PACTFS_NODE_MOUNT_KEEPER_H
#define PACTFS_NODE_MOUNT_KEEPER_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/client/volume_id.h"

#define KEEPER_TITLE "pactfs-keeper"
#define KEEPER_SELF  "/proc/self/exe" /* this program, also after its file was replaced */

struct keeper;

enum kept_file { KEPT_DEVICE, KEPT_LEDGER, KEPT_CONTROL, KEPT_JOURNAL, KEPT_LIFELINE, KEPT_FILES };

enum keeper_cause {
    KEEPER_KILLED,
    KEEPER_FAULTED, /* a fatal signal of its own, or a failed start */
    KEEPER_PLANNED,
};

/* What each process of a mount leaves to the next, beside its command line. */
struct keeper_notes {
    char home[PATH_MAX], dir[PATH_MAX]; /* resolved: a look at the mount would wait for itself */
    char id[64];                        /* in HOME/mounts */
    uint64_t at_ns;
    uint32_t restarts, crashes; /* so far: all, and the unplanned ones */
    uint32_t cause;             /* enum keeper_cause, of the last */
};

/* main() of the keeper. */
int keeper_main(int argc, char **argv);

/* For a new mount; there is no process before keeper_tend. NULL with errno. */
struct keeper *keeper_new(void);
/* NULL unless a keeper has become this process. SIGTERM and SIGINT are blocked then. */
struct keeper *keeper_inherit(void);
/* Dismisses it too. NULL: nothing. */
void keeper_free(struct keeper *keeper);

struct keeper_notes *keeper_notes(struct keeper *keeper);
/* The mounted volume, for the next process: the name on the command line may be another's by then.
 * Zero until it is set, which a process of an older program has not done. */
struct volume_id *keeper_volume(struct keeper *keeper);
/* Keeps a duplicate of `fd`, unless that is -1 or it has such a file. */
void keeper_hold(struct keeper *keeper, enum kept_file which, int fd);
/* Stays the keeper's; -1: none. KEPT_LIFELINE is there from the start: see io/fuse/resume.h. */
int keeper_file(const struct keeper *keeper, enum kept_file which);

/* Once the mount serves, and then from time to time: starts a keeper unless one runs that has this
 * program and all files. 0 or an errno. */
int keeper_tend(struct keeper *keeper);
/* 0: none runs. */
pid_t keeper_pid(const struct keeper *keeper);
/* Ends the keeper and closes its files: the mount now ends with this process. NULL: nothing. */
void keeper_dismiss(struct keeper *keeper);
/* Ends this process. The next one runs `program`, in the mount namespace of the process `beside`
 * unless that is 0; if that fails, this program again, in this namespace. */
_Noreturn void keeper_hand_over(struct keeper *keeper, const char *program, pid_t beside);
/* Ends this process, which could not take over. The keeper tries a few times. */
_Noreturn void keeper_fail(struct keeper *keeper);

#endif
