/* SPDX-License-Identifier: MIT
 *
 * standby.h: an asynchronous replica of a volume in another cell. It is a move (migration.h) that
 * stays in pre-copy. A planned promotion finishes the move, and a forced one is a rescue.
 *
 * states.c has the states of both cells' records, and anchor.c those of a replica. partner.h says
 * how the cells stay in touch.
 *
 * Definitions
 *   recovery point  a whole, durable state of the volume, and a time on the source's clock before
 *                   which it lacks no commit
 *   torn            a store during a state transfer, which is no state of the volume
 *   anchor          the replica that the target's record names, with its recovery point
 *   lapse           the last view before which the source knows that it may have lost commits
 *
 * Invariants
 *   SB1  A recovery point is reported only when it is durable, and known to be of the source's log.
 *   SB2  A whole replica is torn only after its own compare-and-swap on a record whose anchor is
 *        another replica, is alive, and is at least as new. So the newest recovery point that was
 *        ever reported stays whole.
 *   SB3  A replica that is neither an ancestor of the source nor equal to it (core/base/timeline.h)
 *        goes into quarantine before it is torn. That includes the replicas of a cell that rejoins.
 *   SB4  The source drains or freezes only while a promotion is requested. A request expires, so a
 *        promotion never happens long after its command.
 *   SB5  After a forced promotion the target announces its view until the source has recorded it.
 *        A node of the source serves no more once it has heard that, and quarantines its replica
 *        if that has later changes.
 *   SB6  The promoted cell keeps the volume. The old cell can be rescued only while it does not
 *        hear the promoted one, and stops as in SB5 when it hears that cell again.
 *   SB7  The clients of a rescued old cell do not follow to the promoted cell, but wait until the
 *        volume returns. Clients accept only growing numbers. So the record keeps the rescue's view
 *        as its `lapse`, and these numbers ascend: the pointer, the views since the rescue, the
 *        away view that ends them, and the first view after a return.
 *   SB8  Where timelines do not decide, the lapse does, as in release 0.5. A replica whose last
 *        recovery point had another lapse than the source counts as forked. Of two recovery points,
 *        the one with the later lapse is newer, and then the one with the later stamp.
 *   SB9  A node may learn a view before the record that was written with it. A view beyond the away
 *        view is that of a rescue or of a return. A node that has one, and then hears the promoted
 *        cell, does not serve until its records show a return.
 *   SB10 A replica whose disk is full asks for a state transfer once the source is smaller than it.
 *        The log has the deletions only after records that do not fit.
 */
#ifndef PACTFS_CORE_MIGRATION_STANDBY_H
#define PACTFS_CORE_MIGRATION_STANDBY_H

#include "core/migration/arrival.h"

#define STANDBY_REQUEST_NS UINT64_C(2000000000) /* SB4 */

/* All of these take the arrival of a standby that has not been promoted. */

/* Requests a planned promotion for STANDBY_REQUEST_NS. */
void standby_promote(struct arrival *arrival);
/* May a forced promotion choose this replica, if the record stays as it is? Among those, it should
 * choose the one with the greatest *rank. */
bool standby_is_eligible(const struct arrival *arrival, struct stamp *rank);

struct standby_state {
    int64_t as_of;      /* of the newest recovery point, here or at the anchor; 0: none is known */
    int64_t source_now; /* the source's clock, at least; 0: it was never heard */
    uint64_t unserved_ns; /* since a serving primary has answered, or since arrival_new */
    bool catches_up;      /* by a state transfer, or waits for one */
    bool full;            /* its disk is */
};
struct standby_state standby_state(const struct arrival *arrival);

#endif
