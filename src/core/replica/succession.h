/* SPDX-License-Identifier: MIT
 *
 * succession.h: decides from the lineages of a volume's replicas which history goes on.
 *
 * Invariants
 *   SU1  A replica is redundant only if a member of the view in force covers it.
 *   SU2  A replica replaces that view only if it covers the primary, and either the primary lacks a
 *        committed record, or the view accepts no change and the replica has all its records, also
 *        those of sessions. So crashes alone never lose a record that a client has seen.
 *   SU3  It never replaces a view with a later lapse: an administrator may have chosen that.
 *   SU4  Of two histories that both have changes of their own, the loser is preserved.
 *   SU5  A fenced replica can form no further view alone. So it replaces a view only to save a
 *        committed record, and the volume then waits for an administrator.
 *   SU6  A replica replaces a view only with all its records on its disk: it is alone in the next.
 *   SU7  It replaces no view for records that are known to be unacknowledged. A later primary may
 *        have told a client that their transaction has failed.
 */
#ifndef PACTFS_REPLICA_SUCCESSION_H
#define PACTFS_REPLICA_SUCCESSION_H

#include "core/replica/lineage.h"

struct succession_peer {
    uint32_t node;
    struct lineage lineage; /* empty if its version keeps none */
};

struct succession {
    uint32_t self;
    const struct lineage *own;
    struct view view;
    bool writable; /* `view` may accept changes */
    bool unsynced; /* this replica has records that are not on its disk yet */
    bool fenced;   /* this replica is, or would be after a restart */
    uint32_t count;
    struct succession_peer peers[2 * GROUP_MAX]; /* the whole replicas that answered */
};

enum succession_verdict {
    SUCCESSION_WAIT, /* ask again later */
    SUCCESSION_REDUNDANT,
    SUCCESSION_PRESERVE,
    SUCCESSION_NEW_VIEW, /* the registry shall have *next */
};

/* The replica is to be overwritten or removed, because `view` goes on without it. */
enum succession_verdict succession_superseded(const struct succession *s, struct view *next);
/* The same for PBFT, which has one order of records, and neither the registry's views nor
 * timelines: its replicas must write the same bytes. Never NEW_VIEW. */
enum succession_verdict succession_without_views(const struct succession *s);
/* Have most members started without the replica's last record, and not got it since? */
bool succession_is_outvoted(const struct succession *s);
/* The replica is ahead of `view`, which is the registry's. WAIT or NEW_VIEW. */
enum succession_verdict succession_ahead(const struct succession *s, struct view *next);

#endif
