/* SPDX-License-Identifier: MIT
 *
 * host.h: one replica of this node, and its directory:
 *
 *     HOME/volumes/UUID/record   the volume's record, as the registry had it last
 *     HOME/volumes/UUID/store/   the store; store.new while it is made
 *     HOME/volumes/UUID.gone/    being removed
 */
#ifndef PACTFS_NODE_CELL_HOST_H
#define PACTFS_NODE_CELL_HOST_H

#include "core/cell/guard.h"
#include "core/cell/health_watch.h"
#include "core/cell/hosting.h"
#include "core/metrics/activity.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/pbft/charter.h"
#include "node/cell/cell_private.h"

enum host_state {
    HOST_CLOSED,
    HOST_OPENING,
    HOST_ARRIVING,
    HOST_OPEN,
    HOST_STOPPING,
    HOST_CLOSING
};

struct host {
    struct host *next;
    struct cell *cell;
    struct cell_volume *volume;
    char dir[HOME_PATH_MAX + 64];
    enum host_state state;
    struct hosting hosting;
    struct strand *strand; /* runs the store and the manager: loop.h */
    struct host_loop *loop;
    struct relay *relay;
    struct store *store;
    struct replica_manager *manager;
    struct arrival *arrival; /* ARRIVING: it has the store, and there is no manager */
    bool arrival_failed;
    struct contract contract; /* that the replica manager was made with */
    struct rate_limit repair_rate;
    struct activity activity; /* of clients */
    uint64_t slow_ns;         /* for that */
    bool founding;
    uint32_t hand_overs;     /* under way */
    uint64_t saved_revision; /* of the record in the directory */
    /* what may become of its data */
    struct guard *guard;            /* guard.h */
    struct lineage lineage;         /* the manager's while there is one: loop.h, VL1 */
    enum replica_contents contents; /* when the manager was stopped */
    bool examined;                  /* this process has tried to open the store */
    bool was_registered;            /* when this node last saw the registry */
    /* rests between tries */
    struct env_timer timer, failure;
    char trouble[512];
    /* the job that opens the store, and what it uses */
    struct env_job job;
    enum err job_err;
    struct store_error error;
    struct store_identity identity;
    char name[RECORD_NAME_MAX];
    struct version_policy policy; /* versions = write, close */
    struct local_scrub *scrub;    /* the last one, or NULL */
    /* where replicas may lie: the first record; and, in a demo, by which this one does */
    struct charter charter;
    struct net *liar;
    struct signer *signer;       /* a copy of the node's, which is not for two threads */
    struct agreement *agreement; /* agree_here.c; or NULL */
    struct store_sync clean;     /* clean.c */
    bool cleans;
    uint64_t keep_log;  /* bytes: what the store was told last */
    enum err clean_err; /* of the last time */

    struct replica_watch watch; /* health/vitals.h */
};

struct host *host_new(struct cell *cell, struct cell_volume *volume);
/* The store of an arriving replica has failed: it is closed, and opened again after a while. */
void host_arrival_failed(struct host *host, enum err err);
/* planned_hand_over, of a replica that runs. */
void host_hand_over(struct host *host, uint32_t to, enum successor_history successor, rm_done *done,
                    void *ctx);
/* Gives up what another home has acknowledged: the replica starts again, and is not fenced. */
enum err host_unfence(struct host *host);
/* clean.c: the cleaner leaves as much of the log as other replicas may ask for. Now and then. */
void host_keep_log(struct host *host);

/* scrub.c */
void host_scrub_free(struct host *host);
bool host_scrubs(const struct host *host);
bool host_scrub_failed(const struct host *host); /* the last one left damage that it had found */

/* host_files.c */
void host_open_job(struct env_job *job); /* runs on a worker */
enum err host_save_record(struct host *host);
/* Erases or quarantines the directory of a closed replica. False: it stays; the log says why. */
bool host_dispose(struct host *host, enum replica_fate fate);
/* Renames the directory and removes it in the background. */
void host_remove_later(struct cell *cell, const char *dir);

#endif
