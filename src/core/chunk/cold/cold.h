/* SPDX-License-Identifier: MIT
 *
 * cold.h: the primary's part in cold chunks. It gives old chunks the encoding that the contract
 * asks for (cooling.c), by jobs that also rebuild fragments (transcode.c), and it deletes the
 * objects that no record lists (objects.c).
 *
 * Invariants, beside those of keeper.h
 *   CC1  A record has one encoding, and lists only what is complete. The copies of a coded chunk
 *        are its fragments in order, in different failure domains. A chunk in S3 has no copies.
 *   CC2  What a job writes has a new id, which is stable first. No record lists it until all of it
 *        is durable, so after a failure it is a stray. The inventory spares it while the job runs.
 *   CC3  One commit replaces the copies, and only if they are those that the job began with.
 *   CC4  An object is deleted as a copy is (K6). A listing that ends with an error deletes nothing.
 *   CC5  A store's generation is the latest foreign id in it. That history may need any older
 *        object, so these go into quarantine instead of being deleted, as do all strays there. So
 *        does every object while a disk is ahead. A reign deletes nothing before its first listing.
 *   CC6  An object is marked as lost when a read says so, or a whole listing lacks it that began
 *        after it was stored. The mark deletes nothing; search.c removes it.
 *   CC7  Each reign regularly puts a marker with a new, stable id into the stores that it uses, so
 *        other histories find a foreign id there. Its last marker stays as long as any object.
 */
#ifndef PACTFS_CHUNK_COLD_COLD_H
#define PACTFS_CHUNK_COLD_COLD_H

#include "core/chunk/cold/bucket.h"

struct chunk_keeper;
struct cold;

/* --- for the rest of the keeper --- */

struct cold *cold_new(struct chunk_keeper *k);
/* After the reader has been freed. */
void cold_free(struct cold *cold);
/* The reign is over. */
void cold_end(struct cold *cold);
void cold_set_policy(struct cold *cold, const struct cold_policy *policy);
void cold_tick(struct cold *cold);
/* Lets jobs go on. True: one waits for a commit. */
bool cold_advance(struct cold *cold);

uint32_t cold_jobs(const struct cold *cold);
uint32_t cold_rebuilds(const struct cold *cold); /* those of the jobs that rebuild fragments */
bool cold_uses(const struct cold *cold, uint64_t chunk);
/* Is a job writing this copy or object? */
bool cold_writes(const struct cold *cold, struct chunk_name name);

enum cold_start { COLD_STARTED, COLD_BUSY, COLD_NO_PLACE };

/* Bit i is about fragment i. */
struct rebuild {
    uint32_t first;           /* this one is written anew, */
    struct chunk_copy target; /* on this disk; */
    uint32_t others;          /* these too, as far as there are places */
    uint32_t apart;           /* whose failure domains are taken, while they stay */
};
enum cold_start cold_rebuild(struct cold *cold, const struct chunk_record *record,
                             const struct rebuild *rebuild);

/* The last commit has dropped the record's object, if it has one: it is deleted when that is
 * stable. */
void cold_doom(struct cold *cold, const struct chunk_record *record);

/* The search has changed the chunk's record: its objects and its encoding are judged again. */
void cold_reprieve(struct cold *cold, uint64_t chunk);
/* CC6. The mark is committed later, if the record lists that object. */
void cold_object_lost(struct cold *cold, struct chunk_name name);

/* The store may have objects of this volume, so the inventory lists it. */
void cold_note_store(struct cold *cold, const char *name);
/* Those stores, in COLD_STORE_MAX bytes; NULL after the last. */
const char *cold_store_at(const struct cold *cold, uint32_t index);
/* Lists them all now; and whether that, or the marking of lost objects, has yet to end. */
void cold_list_again(struct cold *cold);
bool cold_is_listing(const struct cold *cold);

/* A request to the store has failed. It counts as failing until a page of a listing arrives, which
 * is asked for after a pause. */
void cold_store_failed(struct cold *cold, const char *store, const char *why);
/* For people; NULL: no store is failing. Valid until the loop goes on. */
const char *cold_store_failure(const struct cold *cold);
/* Likewise, why old chunks do not get the contract's encoding. */
const char *cold_obstacle(const struct cold *cold);

#endif
