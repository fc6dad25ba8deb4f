/* SPDX-License-Identifier: MIT
 *
 * mounting_private.h: what the files of a mount's process share.
 *
 *   mounting.c        the life: start, serving, the stop
 *   connection.h      the way to the volume; connection_mount.c derives a mount's options from it
 *   entry.c           the files in HOME/mounts
 *   client_events.c   recalls and losses
 *   control.c         what the process is asked
 *   restarts.c        taking over from a dead process; keeper.c starts the next
 *   sharing.c         files that are seen as they were closed
 *   notifying.c       closed files, and inotify events
 *   caching.c         whole files on the local disk
 *   transaction.c     a command whose changes take effect together
 *   service_listener.c  commands of other users
 *   other_volumes.c   the other volumes that it goes over
 *   subdirectory.c    a mount of one directory
 *   as_of.c           the volume as it was
 *   copy_host.c       the copy that this machine takes along
 *   copy_part.c       when it has the contents of some files only
 *   copy_report.c     what is said of it
 *   copy_home.c       where it lies
 *   time_text.c       moments as people write them
 */
#ifndef PACTFS_NODE_MOUNT_MOUNTING_PRIVATE_H
#define PACTFS_NODE_MOUNT_MOUNTING_PRIVATE_H

#include <jansson.h>
#include <uv.h>

#include "core/client/agent.h"
#include "core/client/committed.h"
#include "core/client/session/remote.h"
#include "core/client/snapshots.h"
#include "core/contract/contract.h"
#include "core/metrics/activity.h"
#include "io/control/control.h"
#include "io/fuse/mount.h"
#include "io/tls/transport.h"
#include "node/cell_file.h"
#include "node/client/connection.h"
#include "node/journal.h"
#include "node/mount/as_of.h"
#include "node/mount/attributes.h"
#include "node/mount/caching.h"
#include "node/mount/copy_host.h"
#include "node/mount/edition_files.h"
#include "node/mount/mounting.h"
#include "node/mount/notifying.h"
#include "node/mount/other_volumes.h"
#include "node/mount/read_only_flag.h"
#include "node/mount/restarts.h"
#include "node/mount/service_listener.h"
#include "node/mount/sharing.h"
#include "node/mount/subdirectory.h"
#include "node/mount/transaction.h"
#include "node/mount/unsent_file.h"

#define MOUNTING_WAITERS 16u

/* HOME/mounts/ID and its companions. */
struct entry {
    int folder; /* HOME/mounts; -1: none */
    char id[64];
    bool background;
    uint64_t written; /* a checksum of what can change in the file, as of entry_update */
};

struct mounting;

struct mounting {
    const struct mounting_options *options;
    struct connection connection; /* the volume; its error says why the mount cannot start */
    uv_loop_t loop;
    uv_signal_t term, interrupt;
    uv_timer_t deadline, tick, later;
    struct request last; /* before the end: all that was answered has been made */
    struct entry entry;
    struct restarts restarts;
    struct unsent_file journal;
    struct edition_files edition_files;
    struct transacting *transacting; /* or NULL */
    struct other_volumes *others;    /* likewise */
    struct as_of *as_of;             /* or NULL */
    struct executor committed;       /* of a mount that shows only what is committed */
    struct copy_host copy;
    struct caching caching;
    struct attributes attributes;
    struct snapshots_view snapshots; /* of a mount that shows the volume as it is */
    char machine[64];                /* its name */
    struct agent *agent;
    struct mount *mount;
    struct subdirectory subdirectory;
    struct read_only_flag read_only;
    bool awaits_ready; /* it is mounted, and ready when `read_only` is applied and events flow */
    void (*mounted)(struct mounting *mounting); /* or NULL */
    struct activity activity;                   /* of the mount */
    struct control *control;
    struct service_listener *txn_listener, *relay_listener; /* or NULL */
    struct control_peer *waiters[MOUNTING_WAITERS];         /* for the end of the unmount */
    uint32_t waiter_count;
    char waits_for[sizeof((struct store_error){0}.text)]; /* while it starts; "": nothing */
    uint64_t started_ns;
    bool was_busy, ready, stopping, ended;
    bool leaving;     /* it ends if nobody uses the mount */
    bool pages_lost;  /* as in struct mount_closed */
    bool unpublished; /* likewise */
    bool unlogged;    /* likewise */
    bool lost;        /* not everything that programs had written could be written back */
    int exit_code;
};

/* --- mounting.c --- */

void mounting_stop(struct mounting *mounting);
/* The same, unless programs use the mount: then the waiters are told who, and it goes on. */
void mounting_leave(struct mounting *mounting);
/* It cannot start: mounting->connection.error says why. */
void mounting_fail(struct mounting *mounting);
/* Mounts, tells who waits for it, and calls `mounted`, which may be NULL; or fails. */
void mounting_mount(struct mounting *mounting, void (*mounted)(struct mounting *mounting));

/* --- client_events.c --- */

/* Before the connection is opened. */
/* As remote_options.forked. */
void mounting_forked(struct mounting *mounting);
void client_events_attach(struct mounting *mounting);
/* The kernel is to let go of what it was told of these inodes. */
void mounting_recalled(struct mounting *mounting, const uint64_t *inos, uint32_t count,
                       uint64_t token);

/* --- entry.c --- */

enum err entry_open(struct mounting *mounting);
enum err entry_write(const struct mounting *mounting);
/* Once mounted: writes it again if the volume's name or cell has changed. */
void entry_update(struct mounting *mounting);
void entry_rotate(const struct entry *entry);
void entry_remove(struct entry *entry);

/* --- control.c --- */

void mounting_request(void *ctx, struct control_peer *peer, char *line, size_t len);
/* Answers all who wait for the unmount, and forgets them; consumes `answer`. */
void mounting_answer(struct mounting *mounting, json_t *answer);

#endif
