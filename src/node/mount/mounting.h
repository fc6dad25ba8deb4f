/* SPDX-License-Identifier: MIT
 *
 * mounting.h: the process behind one mount of a cell's volume: finds the volume by the cell's
 * nodes, runs the agent (core/client/session/remote.h) and the mount, until it is unmounted.
 *
 *     HOME/mounts/ID           {"volume": name, "dir": mount point, "pid": n}, and "at": a time,
 *                              when it shows the volume as it was; "subdirectory": its path
 *                              once mounted also "uuid", "device", and "cell_home": the home in
 *                              the cell where the volume is now
 *     HOME/mounts/ID.control   where this process is asked (io/control): status, umount
 *     HOME/mounts/ID.log       what it had to say, when in the background; 4 MiB at most
 *
 * They go when the process ends; one that was killed leaves them to its successor (keeper.h).
 */
#ifndef PACTFS_NODE_MOUNT_MOUNTING_H
#define PACTFS_NODE_MOUNT_MOUNTING_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/base/err.h"
#include "core/registry/records.h"
#include "node/client/volume_id.h"

#define MOUNTING_STOP_MS 20000u /* a stop that takes longer, once unmounted, ends the process */

#define MOUNTING_OTHERS 15u /* volumes of one transaction, beside the first */
/* A new transaction waits so long for a primary; a busy link can outlast one attempt. */
#define TRANSACTION_OUTAGE_NS UINT64_C(60000000000)

#define TRANSACTION_VARIABLE "PACTFS_TRANSACTION"         /* set for its command: the mount point */
#define TRANSACTION_VOLUMES  "PACTFS_TRANSACTION_VOLUMES" /* likewise: their UUIDs */

/* What became of a transaction. */
enum mounting_outcome {
    TRANSACTION_NOT_BEGUN = 0, /* `error` says why */
    TRANSACTION_COMMITTED,
    TRANSACTION_ROLLED_BACK, /* the command failed: `status`, as waitpid gives it */
    TRANSACTION_INTERRUPTED, /* the command did not start, or not end; `error` may say why */
    TRANSACTION_TERMINATED,  /* by `signal` */
    TRANSACTION_OVERTAKEN,   /* others had changed what it read */
    TRANSACTION_GONE,        /* its primary failed */
    TRANSACTION_TOO_LARGE,
    TRANSACTION_TIMED_OUT,
    TRANSACTION_REFUSED, /* for `err` */
    TRANSACTION_UNKNOWN, /* the volume was out of reach before it could be heard */
};

/* Memory that the transaction's processes share. */
struct mounting_end {
    enum mounting_outcome outcome;
    int status;
    enum err err;
    bool parted; /* COMMITTED: a replica is cut off, and it may be undone when that is back */
    volatile sig_atomic_t signal; /* that told one of its processes to terminate, or 0 */
    struct store_error error;
};

/* A volume, and where it is mounted. */
struct mounting_place {
    struct volume_id volume;
    char dir[4096]; /* absolute */
};

/* A command whose changes take effect together or not at all; see transaction.h. The process is in
 * a mount namespace of its own, where `dir` may be covered. */
struct mounting_transaction {
    pid_t supervisor;    /* a child, which runs the command: cli/txn/supervisor.h */
    int start_fd;        /* a byte here lets it begin */
    uint64_t timeout_ms; /* 0: none */
    uint32_t lost_ms;    /* it lost too often, and the last attempt took so long; else 0 */
    const struct mounting_place
        *others; /* more volumes of the same cell, at most MOUNTING_OTHERS */
    uint32_t other_count;
    struct mounting_end *end;
    bool (*creating)(void *ctx, uint32_t thread); /* as in mount_options */
    void *ctx;
};

struct keeper;

struct mounting_options {
    const char *home; /* absolute; of a cell, with a client's or administrator's certificate */
    struct volume_id volume;
    const char *dir;          /* absolute; an existing, empty directory */
    const char *subdirectory; /* as from subdirectory_parse; NULL: the whole volume */
    bool allow_other;         /* as in mount_options; root's mounts are for all users anyway */
    bool background;          /* stdout and stderr become HOME/mounts/ID.log */
    const struct mounting_transaction *transaction; /* or NULL: a mount for everybody */
    uint64_t at_ns; /* not 0: shows the volume as it was then, nanoseconds since 1970; read-only */
    uint64_t at_state;    /* beside at_ns: names that state (core/client/moment.h); 0: at_ns does */
    const char *at_name;  /* and its snapshot, for people; or NULL */
    bool committed;       /* shows only what has its final place (replicate = bayou); read-only */
    uint64_t cache_bytes; /* the size of the disk cache; 0: as it was last set */
    bool uncached;        /* no disk cache, whatever the contract says */
    uint64_t patience_ns; /* so long it waits for a cell that may be starting */
    const char *flags;    /* of mount(8), as in mount_options; NULL: none */
    const char *source;   /* what mount(8) shows; NULL: the volume's name */
    bool hides;           /* `dir` may hold something */
    struct keeper *inherited; /* not NULL: the mount is there, and its process has died; consumed */
    int ready_fd; /* where one line of JSON goes, once: {"ok":true,"pid":n,"id":ID} when it is
                     mounted, {"ok":false,"error":sentence}; -1: people read stderr. Lines before
                     it, {"waits":sentence}, say what is waited for. When nobody is there to read
                     them, the process ends. */
};

/* Runs until SIGTERM, SIGINT, the request umount, or an unmount from outside. The exit code: 0
 * after a clean end, 1 when it could not start or not end in time. */
int mounting_run(const struct mounting_options *options);

#endif
