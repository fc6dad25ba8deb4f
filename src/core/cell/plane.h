/* SPDX-License-Identifier: MIT
 *
 * plane.h: one node's part of the cell's control plane. Production and the simulator make it in the
 * same way, and differ only in `ops`.
 *
 * Administrators change the desired state by commands (command.h). Controllers compare it with the
 * actual state once a second, and take one step; a step that fails is due again at the next tick.
 * A controller that cannot take its step says what it waits for (waits.h).
 *
 *     at a volume's primary    its replicas follow the contract (assignment.c), and the load is
 *                              spread over the nodes (balance.c)
 *     at every node            deleted volumes give way on a full disk (purge.h)
 *     at the leader            nodes leave (departure.c), deleted volumes expire (purge.c), and
 *                              placement follows the labels (selection.c)
 *
 * Invariants
 *   PL1  Controllers and commands act only on the whole catalog of a registry that has this node.
 *   PL2  Each step is conditional on the records that it rests on. So two leaders, or a primary
 *        that lags, do no harm.
 */
#ifndef PACTFS_CORE_CELL_PLANE_H
#define PACTFS_CORE_CELL_PLANE_H

#include "core/cell/catalog.h"
#include "core/cell/registration.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/manager.h"

#define PLANE_TICK_NS  (1000 * CELL_MS)
#define CELL_DELETED_S INT64_C(86400) /* a deleted volume can be restored for so long */

/* s3/purge/UUID orders the deletion of a purged volume's S3 objects. Its value is the time of the
 * volume's deletion if that has expired, and otherwise this. */
#define PURGE_REQUESTED 1

struct buckets;
struct cell;
struct cell_wait;
struct drain;
struct edit;
struct plane;

enum plane_level { PLANE_INFO, PLANE_ERROR };

/* Does a volume still have a chunk (core/chunk/returning.h, RL4)? */
enum chunks_left { CHUNKS_LEFT_UNKNOWN, CHUNKS_LEFT_SOME, CHUNKS_LEFT_NONE };

/* The facts that the catalog lacks, and the effects outside the registry. None may be NULL. */
struct plane_ops {
    void (*log)(struct plane *plane, enum plane_level level, const char *line);
    /* In ns since 1970. If the clock is wrong, the first errs early and the second late. */
    int64_t (*earliest)(const struct plane *plane);
    int64_t (*latest)(const struct plane *plane);

    /* Of this node's replica. False: it does not run. */
    bool (*status)(struct plane *plane, const struct cell_volume *volume, struct rm_status *out);
    /* The next four are for a replica that runs. */
    uint64_t (*live_bytes)(struct plane *plane, const struct cell_volume *volume);
    /* Have clients held up a move of this age for too long? `what` names those that hold it
     * up now, if any do. */
    bool (*is_held_up)(struct plane *plane, const struct cell_volume *volume, uint64_t age_ns,
                       struct store_error *what);
    /* As rm_ops.drain; only for a multi-site volume. */
    bool (*drain)(struct plane *plane, const struct cell_volume *volume,
                  const struct rm_removal *removal);
    /* Ends with plane_handed_over. */
    void (*hand_over)(struct plane *plane, struct cell_volume *volume, uint32_t to,
                      enum successor_history successor);

    enum chunks_left (*chunks_left)(struct plane *plane, const struct cell_volume *volume);
    /* Asks the volume's primary. Ends with drain_counted (drain.h). */
    void (*count_chunks)(struct drain *drain, const struct cell_volume *volume);
    bool (*has_disk_ahead)(const struct plane *plane); /* data_disk.h */
    /* Of the disks here that hold data of a deleted volume, the one with the least free space.
     * total 0: there is none, or its space is not known. */
    struct env_space (*fullest_disk)(struct plane *plane, const struct cell_volume *volume);
    struct buckets *(*buckets)(struct plane *plane);

    /* Removes the node's registry member and lists its certificates. Ends with departure_retired
     * or departure_refused (departure.h). */
    void (*retire)(struct plane *plane, uint32_t node);
};

struct plane_options {
    struct env *env;
    struct registry *registry;
    const struct plane_ops *ops;
    struct catalog_events events;
    struct cell *cell;     /* the process around it; the plane only passes it on */
    uint32_t self;         /* this node's number */
    uint32_t replicas_max; /* on one node; 0: CELL_REPLICAS_MAX */
};

struct plane {
    struct catalog catalog;
    struct env *env;
    struct registry *registry; /* NULL once the node has closed it */
    const struct plane_ops *ops;
    struct cell *cell;
    uint32_t replicas_max;
    uint64_t started_ns;
    bool stopping;
    struct registration registration;

    struct cell_wait *waits; /* waits.c */
    uint32_t wait_count, wait_room;

    struct drain *drains;
    struct s3_purge *s3_purge; /* NULL: there has been none */
    uint32_t return_ticks;     /* log_return.c */
    bool retiring;             /* transfer.c has an edit under way */

    struct edit *edits;      /* under way, the oldest first */
    uint32_t departing;      /* departure.c: the node that is being removed; 0: none */
    bool departs_unreplaced; /* it is dead, and goes before its replicas have successors */
    struct {                 /* departure.c: the last removal, if it has failed */
        uint32_t node;
        uint32_t absent; /* the registry member that made it fail; 0: none did */
        enum err err;
    } refused;
    bool purging, selecting; /* purge.c and selection.c have an edit under way */
    struct {                 /* purge.c: purging for space */
        bool under_way;
        size_t purges;      /* in the whole cell, when it looked last */
        uint64_t purged_ns; /* when it saw the last one */
    } relief;
};

/* `plane` is zeroed. The caller then restores the catalog, and calls plane_begin. */
void plane_init(struct plane *plane, const struct plane_options *options);
void plane_begin(struct plane *plane);
/* Runs the controllers; every PLANE_TICK_NS. */
void plane_tick(struct plane *plane);
void plane_handed_over(struct plane *plane, const uint8_t uuid[16], enum err err);
/* The watch ends, and the registry is not used any more. */
void plane_end(struct plane *plane);

uint64_t plane_now(const struct plane *plane); /* monotonic */
int64_t plane_wall(const struct plane *plane);
bool plane_leads(const struct plane *plane);
__attribute__((format(printf, 3, 4))) void plane_log(struct plane *plane, enum plane_level level,
                                                     const char *format, ...);

#endif
