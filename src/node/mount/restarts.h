/* SPDX-License-Identifier: MIT
 *
 * restarts.h: a mount's process and its keeper (keeper.h): taking over from a dead process, and
 * the planned restart into another program, or for a changed contract. A transaction's mount has
 * no keeper.
 */
#ifndef PACTFS_NODE_MOUNT_RESTARTS_H
#define PACTFS_NODE_MOUNT_RESTARTS_H

#include <jansson.h>

#include "io/fuse/resume.h"
#include "node/mount/keeper.h"

struct control_peer;
struct mounting;
struct handover;

struct restarts {
    struct keeper *keeper; /* NULL: the mount ends with its process */
    struct mount_keeping keeping;
    int error;                 /* why there is no keeper: an errno, or 0 */
    struct handover *handover; /* a planned restart under way, or NULL */
    uint64_t trimmed_ns;
    uint64_t follow_ns; /* not before: the next attempt to restart for a changed contract */
};

/* When the log is open and signals are handled. */
void restarts_begin(struct mounting *mounting);
/* The mount is open: resumes it if it is inherited, and starts the keeper. */
void restarts_mounted(struct mounting *mounting);
void restarts_tick(struct mounting *mounting, uint64_t now);
/* The process stops, and the mount with it. */
void restarts_stop(struct mounting *mounting);
void restarts_free(struct mounting *mounting);

/* Is the mount there, and this process not yet able to serve it? */
bool restarts_pending(const struct mounting *mounting);
/* Adds to the answer to `status`. */
void restarts_report(struct mounting *mounting, json_t *status);
/* The request `handover`. Success has no answer: the process ends. */
void restarts_request(struct mounting *mounting, struct control_peer *peer, const json_t *request);

#endif
