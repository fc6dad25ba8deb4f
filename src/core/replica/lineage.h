/* SPDX-License-Identifier: MIT
 *
 * lineage.h: a replica's generation, and the history that it can vouch for. The protocols assume
 * that no disk and no registry goes back in time. Comparing two lineages shows when one has, and
 * tells that from a routine failover (docs/internals/recovery.md).
 *
 * Timelines say whether one log holds a record of another (ancestry.h). They fork at every
 * failover, so tenures and gaps say whether the records after a fork can have been acknowledged.
 *
 * Definitions
 *   generation  the last view of which the replica was a member
 *   current     since its process started, it has been shown to hold all that is committed
 *   tenure      its membership in one view; complete if it was still current at the view's end
 *   gap         the stamps between the last record before a start and the first after it. If the
 *               store came from an old disk image, the forgotten records lie there. If records
 *               from before the start are replayed first, a second gap follows the last of them
 *   change      a record that writes more than sessions: files, quotas, the locations of chunks
 *   covers      it holds every change that the other may have acknowledged
 *
 * Invariants
 *   LN1  The lineage is in the store's log, so a disk image takes both back together.
 *   LN2  A replica is not current when it starts: any start may be from an old image.
 *   LN3  A store that is not whole has no lineage.
 *   LN4  Missing or forgotten history never makes a replica cover another.
 *   LN5  After an orderly stop, the last records need not be covered if they change only sessions.
 *   LN6  Where timelines relate two logs, no order of stamps shows that one holds a record.
 */
#ifndef PACTFS_REPLICA_LINEAGE_H
#define PACTFS_REPLICA_LINEAGE_H

#include "core/base/timeline.h"
#include "core/membership/view.h"
#include "core/store/replicate.h"

#define LINEAGE_TENURES 64u
#define LINEAGE_GAPS    16u
#define LINEAGE_BYTES   3072u /* encoded, at most; 0.4 and 0.5 accept no more */

/* One view has one primary, so the stamps of a view are in one order on every replica. */
struct log_position {
    uint64_t view;
    uint64_t fingerprint; /* of the view: a registry that went back uses its number again */
    struct stamp last;
};

struct tenure {
    struct log_position end;
    enum tenure_state { TENURE_OPEN, TENURE_PARTIAL, TENURE_COMPLETE } state;
};

struct log_gap {
    struct stamp after, before; /* before: STAMP_MAX until a record comes */
};

struct lineage {
    struct view view; /* the generation; number 0: none, as before 0.4 and in other engines */
    uint32_t tenure_count, gap_count;
    struct tenure tenures[LINEAGE_TENURES]; /* oldest first */
    struct log_gap gaps[LINEAGE_GAPS];      /* likewise */
    struct stamp last;
    struct stamp committed;    /* a record here that was committed; may lag by a second of work */
    struct log_position start; /* of the first start after which there was no change, */
    bool changed;              /* unless there was one since the last start */
    struct ancestry ancestry;  /* from the store; an encoding has the newest timelines that fit */
    struct stamp ancestry_at;  /* the ancestry counts only while this is `last` */
    /* Not encoded. Only sessions have changed after it; its view is 0 if that is not known. */
    struct log_position written;
    bool current;
    bool replayed; /* a record since the last start is older than that start */
    bool diverged; /* it is proven to have a change that the others lack */
    /* what the store has of it */
    bool history_unsaved;
    struct stamp saved_last;
    uint64_t saved_ns;
};

/* Reads it from a store that has just been opened, even read-only. */
void lineage_load(struct lineage *lineage, struct store *store);
/* Before it is compared or encoded, and before its store is closed. */
void lineage_read_ancestry(struct lineage *lineage, struct store *store);

/* --- for the replica manager --- */

void lineage_recorded(struct lineage *lineage, const struct store_record *record);
/* The same for a record that was made before this start, and is applied only now. */
void lineage_replayed(struct lineage *lineage, const struct store_record *record);
/* The replica is a member of `view`, and its log is that view's. NULL: that is not so now. */
void lineage_follow(struct lineage *lineage, const struct view *view);
/* The primary has committed the records up to this one. */
void lineage_confirm(struct lineage *lineage, struct stamp committed);
void lineage_clear(struct lineage *lineage, struct stamp last); /* LN3 */
/* Appends what is due to the log. After a failure, the next call tries again. */
void lineage_save(struct lineage *lineage, struct store *store, uint64_t now_ns);
/* LN5: the replica stops. */
void lineage_save_last(const struct lineage *lineage, struct store *store);

/* --- comparing --- */

/* `lapse`: that of the view in force. */
bool lineage_covers(const struct lineage *holder, const struct lineage *other, uint64_t lapse);
/* Was `holder` current to the end of the other's generation? Then it has all that was acknowledged
 * there. */
bool lineage_outlived(const struct lineage *holder, const struct lineage *other, uint64_t lapse);
/* Is `holder` known to lack the record of `other` that has this stamp? */
bool lineage_lacks(const struct lineage *holder, const struct lineage *other, struct stamp stamp);
/* Has the replica started without the record that has this stamp, and not got it since? */
bool lineage_in_gap(const struct lineage *lineage, struct stamp stamp);
/* A stamp up to which its log has all its changes. */
struct stamp lineage_contents(const struct lineage *lineage);
/* Can `view` be neither its generation nor a successor? */
bool lineage_is_ahead(const struct lineage *lineage, const struct view *view);

struct bytes lineage_encode(const struct lineage *lineage, uint8_t out[LINEAGE_BYTES]);
bool lineage_decode(struct bytes bytes, struct lineage *out); /* false: *out is empty */

#endif
