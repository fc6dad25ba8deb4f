/* SPDX-License-Identifier: MIT
 *
 * export.h: what a primary does for a volume that moves to another cell (core/migration). All
 * functions take a replica manager of `primary_scheme` whose views the registry decides.
 *
 *     serving -> quiescing -> frozen -> (thawed: serving | a later view)
 *
 * Invariants
 *   EX1  A frozen primary answers no client, no lease that it has given lasts, and it has no
 *        prepared transaction. Everything that any client was answered is at or before its stamp.
 *   EX2  A freeze belongs to one view. It ends with that view, or by export_thaw.
 *   EX3  The log that a slow follower in another cell keeps from the cleaner is bounded by the free
 *        space, and by the volume's size. Beyond that, the follower gets a state transfer.
 */
#ifndef PACTFS_REPLICA_PRIMARY_EXPORT_H
#define PACTFS_REPLICA_PRIMARY_EXPORT_H

#include "core/replica/manager.h"

struct ancestry;
struct peer;
struct primary;

enum export_stage {
    EXPORT_SERVING,
    EXPORT_QUIESCING, /* requests end and leases run out, as before a hand-over */
    EXPORT_FROZEN,
    EXPORT_BLOCKED, /* a transaction is prepared, or open; only a thaw lets it end */
    EXPORT_UNABLE,  /* not the primary, or it may not answer now */
};

/* The primary's own state. */
struct export
{
    enum export_stage stage; /* one of the first three */
    bool throttled;
    int64_t allowance;  /* bytes that may still be recorded while throttled */
    struct stamp stamp; /* of the freeze */
    uint8_t cell[16];   /* likewise */
    uint64_t founded;   /* see export_founded */
    bool held;          /* see export_hold */
};

struct export_point {
    struct view view;
    uint64_t revision;  /* of the view's key */
    struct stamp stamp; /* frozen: the last record; otherwise what is committed */
    uint64_t live_bytes;
};

/* Whether machines that are no nodes may follow the log, as offline clients do. */
void export_open(struct replica_manager *rm, bool open);
/* Changes wait unless they fit into what has been granted since the last export_unthrottle. */
void export_throttle(struct replica_manager *rm, uint64_t grant_bytes);
void export_unthrottle(struct replica_manager *rm);
/* Begins to quiesce, for a move to that cell. False: not now. */
bool export_freeze(struct replica_manager *rm, const uint8_t cell[16]);
/* Freezes if it has become quiet, and says where it stands. */
enum export_stage export_step(struct replica_manager *rm, struct export_point *out);
/* That of the primary's log, which includes the stamp of an export_point. */
void export_ancestry(struct replica_manager *rm, struct ancestry *out);
/* Another cell serves already: a primary answers no client from now on, as if it were frozen.
 * export_step must not be called until export_thaw or export_abandon. */
void export_halt(struct replica_manager *rm);
/* Another cell may serve already: while it is held, a candidate proposes no view. A replica that
 * has restarted becomes the primary only that way, or by a hand-over. */
void export_hold(struct replica_manager *rm, bool held);
/* The caller guarantees that the frozen view will not be replaced by an away view. */
void export_thaw(struct replica_manager *rm);
/* The caller cannot guarantee that: a frozen primary resigns, and the registry decides. */
void export_abandon(struct replica_manager *rm);
/* Right after rm_new, in the new cell: this process has just made that view, from a synced store.
 * So it has forgotten nothing, and no client has a lease. */
void export_founded(struct replica_manager *rm, uint64_t view);

/* For the primary's other files: its view or its role has changed (EX2). */
void export_reset(struct primary *p);
/* Each tick, for each peer: EX3. */
void export_limit_log(struct primary *p, struct peer *peer);

#endif
