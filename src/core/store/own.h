/* SPDX-License-Identifier: MIT
 *
 * own.h: what only this node knows of a volume, where that is more than a note (replicate.h): bytes
 * in the log, in the order of commits, that no walk, digest or export shows.
 *
 * Law
 *   OW1  After a crash, what was set before a record that is there is there, too.
 */
#ifndef PACTFS_STORE_OWN_H
#define PACTFS_STORE_OWN_H

#include "core/store/store.h"

#define OWN_PIECE 7000u /* bytes at one place */

/* Every place that is in use. These numbers are stored. */
enum own_place {
    OWN_PBFT_KEPT = 1, /* and the next */
    OWN_PBFT_MARK = 3,
    OWN_PBFT_CHARTER = 4,
    OWN_LINEAGE_HISTORY = 512,
    OWN_LINEAGE_PROGRESS = 513,
    OWN_STANDBY_PROVENANCE = 514,
    OWN_GUARD_PRESERVED = 515,
    OWN_RETIRED = 768,     /* older gossip replicas have it; never reuse it */
    OWN_PBFT_AREAS = 1024, /* and all places behind it, except OWN_DEDUP */
};
#define OWN_DEDUP UINT64_MAX /* too large for an enum */

/* Sets the places from `at` (1 or greater) on, as many as the bytes take. As store_commit; AGAIN
 * and NOSPC may leave some of them set. */
enum err store_set_own(struct store *store, uint64_t at, struct bytes bytes);
/* The bytes at one place, until the next call of the store; none: it was never set. */
enum err store_get_own(struct store *store, uint64_t at, struct bytes *out);

#endif
