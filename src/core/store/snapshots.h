/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: moments of the volume that are kept until somebody deletes them.
 *
 * The volume has an object for each (object.h): it came with a commit, and the snapshot is the
 * volume as that commit left it. The objects are replicated as all others are, so every replica
 * begins and ceases to keep the same versions with the same record.
 *
 * Law
 *   N1  While the list has a snapshot, each object of the tree has the version that it had then,
 *       unless the snapshot is not newer than `lost`.
 *   N2  What a snapshot alone holds of an object goes with the object wherever that is compared or
 *       copied (walk.c, export.c): a replica that joins or is mended has it, too.
 *   N3  A version that no snapshot needs any more is forgotten by the next sweep (cleaner.c).
 */
#ifndef PACTFS_STORE_SNAPSHOTS_H
#define PACTFS_STORE_SNAPSHOTS_H

#include "core/base/err.h"
#include "core/store/object.h"
#include "core/store/store.h"

struct snapshots {
    struct snapshot {
        uint64_t sub; /* of its object */
        struct stamp at;
    } * list; /* in the order of time */
    uint32_t count, room;
    struct stamp lost;        /* of those up to here versions are missing on this replica */
    bool settled;             /* a donor of 0.4 or earlier had them, and could not give them */
    uint64_t bytes, counting; /* that only they hold: as of the last sweep, and of that under way */
    bool anew;                /* something that others have is missing: to be copied again */
    bool recalled;            /* the list is that of the whole log, of which a part is read yet */
    bool swept;               /* the next sweep is for one that was deleted */
    bool marks;               /* the format file is being written: identity.c */
    bool notes;               /* a checkpoint is to say what is lost: `noted` */
    struct stamp noted;       /* else the index on the disk says so */
    struct {
        bool sound;           /* this start has rebuilt the index, and met no damage */
        struct stamp adopted; /* the last commit before the log's last adoption */
    } rebuilt;
    bool noted_settled;
    struct store_sync noting;
};

/* The list, from an index that has just been opened. */
enum err snapshots_load(struct store *store);
/* recall.c: before the index is made anew from these segments, the list that it will have. */
enum err snapshots_recall(struct store *store, const uint32_t *segments, uint32_t count);
/* It is made: loads the list. *same: it is the one that was recalled. */
enum err snapshots_recalled(struct store *store, bool *same);
void snapshots_add(struct snapshots *all, uint64_t sub, struct stamp at);
void snapshots_free(struct snapshots *all);
/* Something has been said of this object of the list. */
enum err snapshots_noted(struct store *store, const struct object_key *key);
/* Is there one that reads a version that was there from `stamp` on, until `next`? */
bool snapshots_need(const struct store *store, uint8_t kind, struct stamp stamp, struct stamp next);
/* *at becomes the moment of the last one before it; false: there is none. */
bool snapshots_before(const struct store *store, struct stamp *at);
/* Is `at` the moment of one that is whole here? */
bool snapshots_have(const struct store *store, struct stamp at);
/* store_snapshots_copied is to wait for a checkpoint that begins after now. */
void snapshots_want_checkpoint(struct store *store);
/* Versions up to `stamp` may be missing from now on. */
void snapshots_lose(struct store *store, struct stamp stamp);
/* A hash of what they have of the object beside its version `newest`, the same on all replicas. 0:
 * nothing. */
uint64_t snapshots_history(struct store *store, const struct object_key *key, struct stamp newest);

/* --- for others than the store --- */

/* Is there one with this time of a stamp, or with this `sub`, by which replicas without common
 * stamps know it? Then *at is its state, which can be read as long as it is listed, if it is whole
 * here (store_readable). */
bool store_snapshot_at(const struct store *store, uint64_t time, struct stamp *at);
/* About how many bytes only they hold. */
uint64_t store_snapshot_bytes(const struct store *store);

/* A hash of the versions of the object that only they need, the same on all replicas; 0: none. */
uint64_t store_history(struct store *store, const struct object_key *key);
bool store_has_snapshots(const struct store *store);
uint32_t store_snapshot_count(const struct store *store);
/* Those up to this one are not whole here; ZERO: all are. */
struct stamp store_snapshots_lack(const struct store *store);
/* How many those are: the oldest. */
uint32_t store_snapshots_incomplete(const struct store *store);
/* Another replica lacks only those up to `lacked`. True: it has one that is not whole here, and
 * store_snapshots_anew says so from now on. */
bool store_snapshots_seek(struct store *store, struct stamp lacked);
/* Something of them was lost here, and others may have it: an index was made anew, for instance. */
bool store_snapshots_anew(const struct store *store);
/* Between store_load and store_start; blocks. The owner knows that the snapshots were whole. So a
 * rebuilt index has those that are newer than every adoption in an undamaged log. */
enum err store_snapshots_were_whole(struct store *store);
/* Who was asked for it has no more than is here: until the next start nobody is asked. */
void store_snapshots_leave(struct store *store);
/* Something of those up to this one is missing in what comes from elsewhere: to be said before that
 * is adopted. False: that is not on the disk yet; to be said again, a little later. */
bool store_snapshots_lost(struct store *store, struct stamp stamp);
/* This object was not what others have, and is now. True: it is one of the list, and what only that
 * snapshot had may have been forgotten meanwhile: store_snapshots_lost has said so before. */
bool store_snapshots_mended(struct store *store, const struct object_key *key);
/* All that they have has come from elsewhere, but for something of those up to `left_out`; ZERO:
 * nothing is missing. Of those up to `lacked`, whoever gave it does not have all. To be said before
 * store_adopt_end. False: as for store_snapshots_lost. */
bool store_snapshots_copied(struct store *store, struct stamp left_out, struct stamp lacked);

#endif
