/* SPDX-License-Identifier: MIT
 *
 * node_private.h: what node.c and requests.c share.
 */
#ifndef PACTFS_NODE_LOCAL_NODE_PRIVATE_H
#define PACTFS_NODE_LOCAL_NODE_PRIVATE_H

#include <jansson.h>
#include <uv.h>

#include "core/base/assert.h"
#include "core/client/agent.h"
#include "core/client/local.h"
#include "core/client/snapshots.h"
#include "core/metrics/activity.h"
#include "io/control/control.h"
#include "io/fuse/mount.h"
#include "node/home.h"
#include "node/journal.h"
#include "node/local/node.h"
#include "node/local/order.h"
#include "node/local/reading.h"

#define NODE_WAITERS 32u /* stop requests that wait for the end */

struct node {
    uv_loop_t loop;
    uv_signal_t term, interrupt;
    uv_timer_t deadline, housekeeping;
    struct home home;
    struct contract contract;
    struct env *env;
    struct store *store;
    struct replica *replica;
    struct local_executor executor;
    struct snapshots_view snapshots; /* over it */
    struct agent *agent;
    struct mount *mount;
    struct activity activity;       /* of whatever mount there is */
    char last_mount[HOME_PATH_MAX]; /* where it was; "": nowhere yet */
    char last_flags[HOME_FLAGS_MAX];
    struct control *control;
    struct control_peer *waiters[NODE_WAITERS]; /* of the stop */
    unsigned waiter_count;
    struct control_peer *unmounter; /* waits for the end of the unmount, or NULL */
    unsigned tasks;                 /* store work under way, which a stop cuts short */
    bool scrubbing;
    bool unmounting; /* mount_close or mount_leave is under way */
    bool stops_then; /* the latter, and when it succeeds the node ends */
    bool made_volume;
    bool background;
    bool for_backup;    /* see node_options */
    const char *flags;  /* of mounts that name none */
    bool allow_other;   /* of every mount */
    bool others;        /* may use the one that there is, or was last */
    bool lost;          /* what programs wrote last, as far as is known */
    bool while_mounted; /* it ends with the mount */
    bool stopping, draining, store_closed;
    struct readings readings;
    uint64_t started_ns;
    uint64_t cache; /* bytes of the index that may stay in memory */
    int exit_code;
};

/* requests.c: answers one line of the control socket. */
void node_request(void *ctx, struct control_peer *peer, char *line, size_t len);

/* node.c */
void node_stop(struct node *node);
/* The same, unless programs use the mount: then the waiters are told who, and it goes on. */
void node_stop_unused(struct node *node);
/* MOUNT and others of mount_open, with a sentence. BUSY when there is one already, or the node
 * runs for a backup. */
enum err node_mount(struct node *node, const struct order *order, struct store_error *error);
/* Unmounts, then answers the peer. There is a mount, and nobody unmounts it yet. */
void node_unmount(struct node *node, struct control_peer *peer, bool force);
void node_save_state(struct node *node);

#endif
