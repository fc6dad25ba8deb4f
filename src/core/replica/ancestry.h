/* SPDX-License-Identifier: MIT
 *
 * ancestry.h: the timelines of a volume (core/base/timeline.h), as a replicated object in its own
 * log. State transfers, standbys, hoards and disk images therefore carry them. An offset is the
 * time of a stamp. Local volumes and all schemes with a primary keep the object.
 *
 * Invariants
 *   AN1  A writer begins a timeline unless the log ends with the last record that it wrote itself,
 *        since it started. So whatever discards records is followed by a new timeline.
 *   AN2  The first record of a timeline writes the ancestry. No record is written for that alone.
 *   AN3  The records of a timeline have the node of its first, and a signature in the counter of
 *        their stamps. Any other record is on no timeline, and the next one has no parent (TL3).
 *
 * AN3 exists for releases before 0.6, whose primaries continue a log without AN1. Such a primary
 * may have the same node number in another cell. It produces the signature only while its clock is
 * behind the log, and then in one stamp of 16.
 */
#ifndef PACTFS_REPLICA_ANCESTRY_H
#define PACTFS_REPLICA_ANCESTRY_H

#include "core/base/timeline.h"
#include "core/store/replicate.h"

/* Of any whole replica or follower, for the offsets up to that of its last stamp. It is empty if
 * the last record is on no timeline, or if it cannot be read. */
void ancestry_of_store(struct store *store, struct ancestry *out);
/* The same for a hoard that has records of its own after `last`, the volume's last record. */
void ancestry_up_to(struct store *store, struct stamp last, struct ancestry *out);

/* ancestry_of_store for frequent use. It starts as zeros, and serves one open store. */
struct ancestry_cache {
    struct ancestry ancestry;
    struct store_version read_at;
};
/* Reads it again if the store has changed, and returns whether it did. */
bool ancestry_refresh(struct ancestry_cache *cache, struct store *store);

/* False: a record with this stamp is on no timeline, whatever ancestry was known before it. */
bool stamp_may_have_timeline(struct stamp stamp);
struct object_key ancestry_object(void);
bool object_is_ancestry(const struct object_key *key);

/* --- for the executor --- */

struct timeline_writer;

struct timeline_writer *timeline_writer_new(void);
void timeline_writer_free(struct timeline_writer *writer); /* may be NULL */
/* As hlc_next (AN3). */
struct stamp timeline_next_stamp(struct hlc *clock, uint64_t wall_ns);
/* Adds to the writes of the next record what AN2 requires. They are valid until the next call. */
void timeline_prepare(struct timeline_writer *writer, struct env *env, struct store *store,
                      struct write_set *writes);
void timeline_committed(struct timeline_writer *writer, const struct store *store,
                        struct stamp stamp);

/* From now on the replica's commits follow AN1 to AN3. replica_new does that itself. */
struct replica;
void replica_keep_ancestry(struct replica *replica);

#endif
