/* SPDX-License-Identifier: MIT
 *
 * repair.h: how the primary keeps each chunk at `replicas` copies in different failure domains, and
 * the disks equally full. Private to the keeper; others use overview.h.
 *
 *     audit, scrubber, readers -> mark copies as damaged
 *     ledger                   -> knows the chunks of each disk, and those that may need work
 *     census                   -> reads those records, counts, and queues the chunks that need work
 *     balancer                 -> queues the chunks that could move to emptier disks
 *     planner                  -> takes the most urgent, and chooses disks
 *     clone                    -> has one server pull a new copy from another
 *     search                   -> looks everywhere for the chunks that cannot be read
 *
 * Definitions
 *   readable  of a copy: complete, not damaged, and on a disk that is up
 *   counted   of a copy: complete, not damaged, on an eligible disk that is not lost, and alone
 *             in its domain among the counted ones. No more are counted than the volume wants
 *
 * Invariants
 *   Q1  A copy's id is stable, as that of a pending copy, before its first byte is written.
 *   Q2  A complete copy is dropped only by the commit that follows the writing or the verification
 *       of another, and only if the counted copies meet the contract. The exception is a full
 *       record, which drops one copy that is not counted to make room for a new one.
 *   Q3  A mark of damage deletes nothing, and the copy remains a source.
 *   Q4  A stray of a chunk that lacks readable copies joins its record, marked as damaged.
 *   Q5  Chunks with the fewest readable copies are repaired first; rebalancing comes last.
 *   Q6  At most one clone works on a chunk.
 *   Q7  A data disk keeps its number when another node adopts it, and the records follow it.
 */
#ifndef PACTFS_CHUNK_REPAIR_H
#define PACTFS_CHUNK_REPAIR_H

#include "core/chunk/client.h"
#include "core/chunk/id_set.h"
#include "core/chunk/overview.h"

#define CLONES      64u
#define SCRUB_SLOTS 16u
#define SCAN_STEP   1024u    /* records in one turn of the loop */
#define FULL        1000000u /* fullness is in millionths */

/* Lower is more urgent. Up to RANK_MOVE it is the number of readable copies, less one. */
enum repair_rank {
    RANK_MOVE = CHUNK_COPIES_MAX, /* all copies are there, but one is misplaced or surplus */
    RANK_SALVAGE,                 /* only damaged copies are in reach */
    RANK_BALANCE,
    RANKS
};

struct chunk_ids {
    uint64_t *ids;
    uint32_t count, room;
};

/* Bit i is about the record's copies[i]. */
struct health {
    uint32_t readable, counted;
    uint32_t sources; /* complete and on a disk that is up, even if damaged */
    uint32_t pending, damaged;
    uint32_t lacking; /* how many more have to be counted */
};

/* A pass over records, in steps. */
struct record_scan {
    bool runs;
    uint64_t from;
};

struct ledger {
    bool complete; /* else it has the records that the first census has passed */
    struct id_set suspects;
};

struct balancer {
    struct record_scan scan;
    bool balances, found; /* copies may move; this pass has queued one */
    uint64_t began_ns, rested_ns;
    uint64_t changes; /* the keeper's commits as of its beginning */
    uint32_t idle;    /* passes since the last of those */
};

struct chunk_census {
    struct record_scan scan;
    bool due, urgent;  /* another is to begin; without a pause */
    bool hurries;      /* this one began as an urgent one */
    bool all_due, all; /* the next reads every record; this one does */
    uint64_t began_ns, next_ns;
    uint64_t changes;   /* the keeper's commits as of its beginning */
    uint32_t idle;      /* censuses in a row that found work, of which none succeeded */
    uint64_t successes; /* as of the last one's end */
    struct chunk_counts counting, counted; /* the ledger keeps the sums of `counting` */
    struct chunk_ids found[RANKS];
    bool current;      /* `counted` is of the disks as they are now */
    struct stamp upto; /* the last commit at its end */
};

enum clone_state { CLONE_FREE, CLONE_PENDING, CLONE_RUNNING, CLONE_THROTTLED, CLONE_DONE };

/* Writes one new copy of a chunk, or verifies one before others are dropped. */
struct clone {
    struct chunk_call call;
    struct chunk_keeper *keeper;
    enum clone_state state;
    enum repair_rank rank;
    bool verifies;
    uint64_t chunk;
    struct chunk_copy target, source, replaces; /* node 0: none */
    uint32_t pages, done;
    uint32_t tries, refused; /* of this piece; bits of sources */
    struct stamp allocated;
};

struct damage {
    uint64_t chunk;
    struct chunk_copy copy;
};

struct audit {
    struct damage *reports; /* to be committed */
    uint32_t count, room;
    uint64_t said_ns;
    struct record_scan scan;
    LIST_HEAD(, audit_call) calls;
};

struct scrub_object {
    struct chunk_record record; /* id 0: the slot verifies a copy */
    struct cold_read *read;
    uint8_t *pages;
    enum err failure;
};

struct scrub_slot {
    struct scrub_object object;
    struct chunk_call call;
    struct chunk_keeper *keeper;
    struct damage about; /* chunk 0: the slot is free */
    uint32_t base, pages, done, tries;
};

struct scrubber {
    struct record_scan scan;
    bool all;                   /* on request; else one slice */
    uint64_t slice;             /* the last that began, since 1970; 0: none */
    struct chunk_record record; /* whose copies from `next` on are still to be verified */
    uint32_t next;
    struct chunk_record sample; /* the slice's object that is verified at its end; id 0: none */
    uint64_t rested_ns;         /* since when no repair is under way; 0: one is */
    struct scrub_slot slots[SCRUB_SLOTS];
    struct chunk_scrub status;
};

struct chunk_repair {
    struct ledger ledger;
    struct chunk_census census;
    struct balancer balancer;
    struct chunk_ids queue[RANKS];
    struct clone clones[CLONES];
    uint32_t running;
    struct audit audit;
    struct scrubber scrubber;
    uint64_t rate, rate_ns, rate_bytes; /* bytes a second; when, and at what count, it was taken */
};

/* --- health.c --- */

/* Is this a chunk whose copies are whole and alike, and that no writer has open? */
bool health_applies(const struct chunk_record *record);
/* That, or the chunk is erasure coded. Then the rest of health.c applies, but no clone does: a
 * fragment is no source for another, and keeps its place in the record. cold.h rebuilds it. */
bool health_judges(const struct chunk_record *record);
/* How many copies the chunk is to have, and how many a read needs. */
uint32_t health_wanted(const struct chunk_keeper *k, const struct chunk_record *record);
uint32_t health_needed(const struct chunk_record *record);
/* As if the record did not have the copies in `without`. */
struct health health_of(struct chunk_keeper *k, const struct chunk_record *record,
                        uint32_t without);
/* Are all its copies readable and counted, and no other is wanted? */
bool health_is_whole(struct chunk_keeper *k, const struct chunk_record *record);
/* Has a chunk of any encoding too little in reach for a read? */
bool health_is_unreadable(struct chunk_keeper *k, const struct chunk_record *record);
/* The bit of that copy; 0: the record does not list it. */
uint32_t health_bit(const struct chunk_record *record, const struct chunk_copy *copy);
/* Removes the copies that are not in `bits`. */
void health_keep(struct chunk_record *record, uint32_t bits);
uint32_t health_pages(const struct chunk_record *record); /* of each copy */
/* Of the disk, if it got so many more bytes. */
uint64_t disk_fullness(const struct chunk_peer *peer, int64_t more);

static inline uint32_t bits_in(uint32_t bits)
{
    return (uint32_t)__builtin_popcount(bits);
}

/* One step: each(k, record, ctx) for the next records, until it returns false. It must not call the
 * store. True: that was the last record, and the scan has stopped. An error is tried again. */
bool record_scan_step(struct chunk_keeper *k, struct record_scan *scan,
                      bool (*each)(struct chunk_keeper *k, const struct chunk_record *, void *ctx),
                      void *ctx);

/* The chunks on the disks for which `disk` is true, and those in `also`, which may be NULL. */
struct record_choice {
    bool (*disk)(const struct chunk_peer *peer);
    const struct id_set *also;
};
/* Likewise, but only these; all while the ledger is not complete. */
bool record_choice_step(
    struct chunk_keeper *k, struct record_scan *scan, struct record_choice choice,
    bool (*each)(struct chunk_keeper *k, const struct chunk_record *, void *ctx), void *ctx);

/* --- ledger.c --- */

void ledger_enter(struct chunk_keeper *k, const struct chunk_record *record);
void ledger_clear(struct chunk_keeper *k);

/* --- balancer.c --- */

void balancer_tick(struct chunk_keeper *k);

/* --- census.c --- */

/* urgent: the disks have changed, so earlier counts are not current. */
void census_again(struct chunk_keeper *k, bool urgent);
/* The ledger is void: an urgent census of all records makes it again. */
void census_anew(struct chunk_keeper *k);
/* The next one begins without a pause. */
void census_now(struct chunk_keeper *k);
/* A commit has closed this chunk (bytes > 0), or removed it. Keeps the sum exact, for `size`. */
void census_resize(struct chunk_keeper *k, uint64_t chunk, int64_t bytes);
/* One step, if one is due. True: the next should follow soon. */
bool census_advance(struct chunk_keeper *k, bool ticks);
void census_end(struct chunk_keeper *k);

/* --- planner.c --- */

/* Queues the chunk in one of `queues` if a clone can improve it. False: none can. */
bool planner_offer(struct chunk_keeper *k, const struct chunk_record *record,
                   struct chunk_ids queues[RANKS]);
void planner_tick(struct chunk_keeper *k);
/* Lets clones go on, and begins new ones. True: it should be called again soon. */
bool planner_advance(struct chunk_keeper *k);
/* Nothing is queued or under way, up to this rank. */
bool planner_rests(const struct chunk_keeper *k, enum repair_rank upto);
void planner_end(struct chunk_keeper *k);

/* --- clone.c --- */

/* `plan` has rank, verifies, target (without an id, unless it verifies) and replaces. */
void clone_begin(struct chunk_keeper *k, const struct chunk_record *record,
                 const struct clone *plan);
/* The place of the least busy source but those in `refused`, undamaged ones first; -1: none. */
int clone_source(struct chunk_keeper *k, const struct chunk_record *record, uint32_t refused);
bool clones_advance(struct chunk_keeper *k); /* true: one waits for a commit */
bool clones_use(const struct chunk_keeper *k, uint64_t chunk);
void clones_end(struct chunk_keeper *k);

/* --- audit.c --- */

/* Its disk answered a read of the copy with `err`. False: that is no news of a listed copy. */
bool audit_report(struct chunk_keeper *k, uint64_t chunk, const struct chunk_copy *copy,
                  enum err err);
/* Q7. True: the record lists that copy at another node. */
bool audit_follows_disk(struct chunk_keeper *k, const struct chunk_record *record,
                        const struct chunk_copy *found);
/* Q4. True: the stray is not to be deleted. */
bool audit_adopts(struct chunk_keeper *k, const struct chunk_record *record,
                  const struct chunk_copy *stray);
void audit_tick(struct chunk_keeper *k);
void audit_end(struct chunk_keeper *k);

/* --- scrubber.c --- */

void scrubber_tick(struct chunk_keeper *k);
void scrubber_end(struct chunk_keeper *k);

#endif
