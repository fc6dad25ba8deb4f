/* SPDX-License-Identifier: MIT
 *
 * notifier_process.h: the notifier's own side (see notifier.h), and its messages.
 */
#ifndef PACTFS_IO_FUSE_NOTIFIER_PROCESS_H
#define PACTFS_IO_FUSE_NOTIFIER_PROCESS_H

#include <stdint.h>

#include "io/fuse/entrance.h"
#include "io/fuse/notifier.h"

/* Jobs at once: one slow file does not delay the others. A slot's number is one digit. */
#define NOTIFIER_SLOTS 6u

/* A job, and then its result. Both processes run the same program. */
struct notifier_message {
    uint64_t ino, size;
    uint32_t task, slot;
    int32_t error;
    uint32_t length; /* of the names, which follow a job in the same packet */
};

/* Forks a process that serves the jobs from *channel, a SOCK_SEQPACKET socket, until the caller
 * closes that. It is not the caller's child, and its command line is "pactfs-notifier" and the
 * caller's process ID. NOTIFIER_LOOK looks up `secret` followed by the slot's
 * digit. `lifeline`: see resume.h; or -1. Returns 0 or an errno. */
int notifier_process_start(int device, int lifeline, const struct entrance *entrance,
                           const char *secret, int *channel);

#endif
