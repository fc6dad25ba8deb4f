/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of the keeper share. The invariants are in keeper.h.
 */
#ifndef PACTFS_CHUNK_PRIVATE_H
#define PACTFS_CHUNK_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/account.h"
#include "core/chunk/cold/cold.h"
#include "core/chunk/defrag.h"
#include "core/chunk/keeper.h"
#include "core/chunk/origin.h"
#include "core/chunk/reader.h"
#include "core/chunk/repair.h"
#include "core/chunk/returning.h"

#define JOBS 4u

/* A file with pages in the log. */
struct candidate {
    uint64_t ino;
    uint64_t from;       /* blocks before it are migrated, or a job has them; UINT64_MAX: all */
    bool skips;          /* `from` is passing blocks that stay (K11), and does not go back */
    uint64_t behind;     /* then: where it begins again afterwards; UINT64_MAX: nowhere */
    uint64_t backlog;    /* pages; without those that jobs have */
    uint64_t rested_ns;  /* from when on it has rested */
    uint64_t blocked_ns; /* a job has failed: no other begins before */
};

struct queue {
    struct candidate *files;
    uint32_t count, room;
    uint64_t backlog;        /* the sum of theirs */
    bool sweeps, again;      /* the log is searched for files; once more after that */
    struct object_key sweep; /* where that goes on */
    struct stamp found;      /* K11: blocks up to it were there before; ZERO: all so far */
    bool held;               /* some of those have stayed since the last sweep began */
};

/* Pages that are contiguous in the file, and where they were when the job read them. */
struct run {
    struct extent extent; /* from the log: only ino, first, pages and written */
    struct stamp stamp;   /* of the block, or of the extent's object */
};

struct upload {
    struct chunk_call call;
    struct job *job;
    uint32_t done; /* pages that are durable there */
    uint32_t tries;
};

enum job_state {
    JOB_FREE,
    JOB_READING,
    JOB_ALLOCATED, /* waits for K1 */
    JOB_APPENDING,
    JOB_WRITTEN, /* waits to be committed */
};

enum job_kind {
    JOB_MIGRATES,    /* its pages are the log's */
    JOB_COMPACTS,    /* those of one sparse chunk */
    JOB_DEFRAGMENTS, /* small extents of any chunks */
};

/* Fills one chunk. */
struct job {
    struct chunk_keeper *keeper;
    enum job_kind kind;
    enum job_state state;
    bool given_up;   /* while READING */
    uint64_t source; /* the chunk that is compacted; or 0 */
    struct run *runs;
    uint32_t run_count, run_room, pages;
    uint64_t backlog; /* pages of it that this job has */
    uint32_t skipped; /* blocks that stay (K11) */
    uint64_t resume;  /* the block at which the search has ended for their number; or 0 */
    struct chunk_record record;
    struct stamp allocated;
    uint64_t since_ns; /* in this state */
    uint8_t *buffer;
    struct store_range *ranges;
    struct store_read read;
    struct upload uploads[CHUNK_COPIES_MAX];
};

/* A copy that is deleted when `after` is stable. */
struct doomed {
    uint32_t node, disk;
    struct chunk_name name;
    struct stamp after;
    enum chunk_op op; /* DELETE or QUARANTINE */
};

/* A pass over the marks of one kind. */
struct pass {
    uint64_t from, next_ns;
};

/* A pass over all extents, for the files that share sparse chunks. */
struct sharer_search {
    bool wanted, runs;
    struct object_key from;
    uint64_t began_ns, next_ns;
};

struct collector {
    struct pass tombstones, sparse;
    struct sharer_search sharers;
    struct doomed *doomed; /* in the order of `after` */
    uint32_t count, room;
    struct chunk_call deletion, listing;
    uint32_t shard;      /* of the listing */
    uint64_t began_ns;   /* its first tick in this reign */
    uint64_t settled_ns; /* unused loans stay until then: one of their disks was away */
    bool surveyed;       /* this reign has listed the disks that answer */
    uint64_t foreign;    /* the latest foreign chunk that it has found there; 0: none */
};

struct loans {
    struct loan *items; /* in the order of their chunks */
    uint32_t count, room;
};

struct probe;
struct search;

struct chunk_keeper {
    struct chunk_keeper_options options;
    struct chunk_client client;
    struct origin_link origin;
    struct chunk_reader reader;
    struct arena arena; /* of one commit */
    struct env_timer timer;
    uint64_t reign;  /* that all below belongs to */
    uint32_t copies; /* that a chunk is to have; 0: none is made */
    uint32_t least;  /* K2 */
    bool degraded;   /* the last new chunk got fewer than `copies` */
    LIST_HEAD(, probe) probes;
    struct queue queue;
    struct job jobs[JOBS];
    struct defrag defrag;
    struct loans loans;
    struct collector collector;
    struct chunk_repair repair;
    struct cold *cold;
    bool returns;                /* of chunk_servers */
    struct returning *returning; /* NULL: it never has */
    struct search *search;       /* NULL: every chunk is readable */
    uint64_t first_id;           /* that this reign has issued; 0: none */
    uint64_t replace_ns;         /* of chunk_servers */
    bool holds, replica_away;
    uint64_t backlog_pages; /* the limit, for the disk here */
    uint64_t progress_ns;   /* when migration last got on */
    uint64_t probed_ns;     /* when the first answers of the servers are due */
    bool unplaced;          /* the last chunk found too few servers */
    struct chunk_status status;
};

static inline uint64_t keeper_now(const struct chunk_keeper *k)
{
    return chunk_client_now(&k->client);
}

/* Does new data go into chunks? */
static inline bool keeper_fills(const struct chunk_keeper *k)
{
    return k->copies && !k->returns;
}

/* The disk of a copy. Valid until another becomes known. */
static inline struct chunk_peer *keeper_disk(struct chunk_keeper *k, const struct chunk_copy *copy)
{
    return chunk_peer(&k->client, copy->node, copy->disk);
}

static inline struct chunk_peer *keeper_callee(struct chunk_keeper *k,
                                               const struct chunk_call *call)
{
    return chunk_peer(&k->client, call->node, call->disk);
}

/* --- keeper.c --- */

/* Drops what belongs to an earlier reign. */
void keeper_follow_reign(struct chunk_keeper *k);
/* It leads, in the reign that its state belongs to, and may commit now. */
bool keeper_acts(const struct chunk_keeper *k);
bool keeper_is_stable(const struct chunk_keeper *k, struct stamp stamp);
/* Jobs go on in the next turn of the loop. */
void keeper_wake(struct chunk_keeper *k);
struct chunk_writes keeper_writes(struct chunk_keeper *k);
/* Was this stamp given more than limits.rest_ns ago? */
bool keeper_has_rested(const struct chunk_keeper *k, struct stamp stamp);
/* Does a job of any kind work on this chunk? Then no other begins, and it is not collected. */
bool keeper_uses(const struct chunk_keeper *k, uint64_t chunk);
/* Commits the record of a new chunk, which has its id and its disks: open, and dead so far. */
enum err keeper_commit_new(struct chunk_keeper *k, struct chunk_record *record);
/* Commits a changed record, and dooms the copies that it no longer lists. */
enum err keeper_commit_record(struct chunk_keeper *k, const struct chunk_record *before,
                              const struct chunk_record *after);
__attribute__((format(printf, 2, 3))) void keeper_say(const struct chunk_keeper *k,
                                                      const char *format, ...);

/* --- issued.c --- */

/* Into the commit that makes a new id stable. */
void issued_note(struct chunk_keeper *k, struct chunk_writes *writes, uint64_t id);
/* Into the commit that frees a chunk: a copy that misses its deletion is then not foreign. */
void issued_claim(struct chunk_keeper *k, struct chunk_writes *writes,
                  const struct chunk_record *record);
bool issued_here(const struct chunk_keeper *k, uint64_t id);

/* --- search.c --- */

/* Chunks are unreadable, and something has changed: a pass begins without a pause. */
void search_again(struct chunk_keeper *k);
void search_store_recovered(struct chunk_keeper *k); /* an S3 store that was failing */
/* Has that pass yet to end, or to record what it has found? */
bool search_is_pending(const struct chunk_keeper *k);
void search_tick(struct chunk_keeper *k);
void search_end(struct chunk_keeper *k);

/* --- found.c --- */

#define FOUND_MOST 64u

/* What a search has found of one chunk, and verified. */
struct chunk_finds {
    struct found_copy {
        struct chunk_copy copy;
        struct chunk_form form;
    } copies[FOUND_MOST];
    uint32_t count;
    uint64_t object; /* 0: none */
    char store[COLD_STORE_MAX];
};
/* Makes the record readable with them. False: they do not suffice, and it is unchanged. */
bool found_apply(struct chunk_keeper *k, const struct chunk_finds *finds,
                 struct chunk_record *record);

/* --- placement.c --- */

/* Is any disk ahead of its node's home? Then deletions free no space. */
bool placement_is_behind(const struct chunk_keeper *k);
/* Asks the node for the servers, and these for their space. */
void placement_tick(struct chunk_keeper *k);
void placement_end(struct chunk_keeper *k);
/* Gives the record its copies (K2), without ids. False: too few servers have the room. */
bool placement_choose(struct chunk_keeper *k, uint64_t bytes, struct chunk_record *record);
/* Likewise for a client: the least busy disks, and on the node `shunned` only if need be. */
bool placement_lend(struct chunk_keeper *k, uint32_t shunned, struct chunk_record *record);
/* How many copies that would have to find now. */
uint32_t placement_lent_copies(const struct chunk_keeper *k);
/* Might a disk that is away, and not lost, take one more copy of the chunk? */
bool placement_awaits(struct chunk_keeper *k, const struct chunk_record *record);
struct env_space placement_space(struct chunk_keeper *k);

/* What one more copy of a chunk needs. */
struct chunk_wish {
    uint64_t bytes;
    const struct chunk_record *record;
    uint32_t apart;      /* bits of its copies, whose failure domains are taken */
    uint32_t pulls_most; /* a disk that more clones write to is left out */
    bool emptiest;       /* else at random, weighted by free space */
    bool lent;           /* of the disks with the fewest unwritten pages on loan */
    uint32_t shunned;    /* with `lent`: the last node to choose */
    uint64_t beside;     /* with `lent`: among equals, disks whose newest loan is this chunk */
};
/* NULL: no disk qualifies. */
struct chunk_peer *placement_find(struct chunk_keeper *k, const struct chunk_wish *wish);
/* Adds one copy, without an id, in a domain that none of the record's has. False: there is none. */
bool placement_add(struct chunk_keeper *k, uint64_t bytes, struct chunk_record *record);
/* A write to that disk has failed: it gets no new copy for a while. */
void placement_avoid(struct chunk_keeper *k, const struct chunk_call *call);

/* --- queue.c --- */

void queue_note(struct chunk_keeper *k, const struct write *write);
void queue_note_snapshot(struct queue *queue, const struct write *write);
/* K11: does the block with this stamp stay in the log? It is looked at again when it need not. */
bool queue_leaves(struct chunk_keeper *k, struct stamp stamp);
/* The file's blocks from this one on are looked at again. */
void queue_rewind(struct candidate *file, uint64_t block);
void queue_sweep(struct chunk_keeper *k); /* one step */
void queue_sweep_again(struct queue *queue);
/* The file to migrate next, or NULL. Valid until the queue changes. */
struct candidate *queue_next(struct chunk_keeper *k);
struct candidate *queue_find(struct queue *queue, uint64_t ino);
void queue_remove(struct queue *queue, struct candidate *file);
void queue_clear(struct queue *queue);

/* --- migrate.c --- */

/* Lets jobs go on, and begins new ones. True: one waits for a commit. */
bool migrate_advance(struct chunk_keeper *k);
/* Begins to copy the live pages into a new chunk. False: no job is free for that. */
bool migrate_compact(struct chunk_keeper *k, const struct chunk_record *record);
/* Could a compaction or a defragmentation begin now? */
bool migrate_has_spare_job(struct chunk_keeper *k);
/* Then this begins to copy extents of one file, which are in order, into a new chunk. */
void migrate_defragment(struct chunk_keeper *k, const struct run *runs, uint32_t count);
/* Is a job writing or compacting this chunk? */
bool migrate_uses(const struct chunk_keeper *k, uint64_t chunk);
/* Pages of the backlog that jobs have yet to write. */
uint64_t migrate_backlog(const struct chunk_keeper *k);
void migrate_give_up(struct chunk_keeper *k);
void migrate_free(struct chunk_keeper *k);

/* --- loans.c --- */

void loans_asked(struct chunk_keeper *k, uint32_t from, const struct message *message);
/* Answers those whose chunks are stable. True: one still waits. */
bool loans_advance(struct chunk_keeper *k);
void loans_tick(struct chunk_keeper *k);
void loans_end(struct chunk_keeper *k);
bool loans_use(const struct chunk_keeper *k, uint64_t chunk);
/* May this session reference new bytes of the chunk? That extends the loan. */
bool loans_admit(struct chunk_keeper *k, const struct chunk_record *record, uint64_t session);
/* A write under its loan has made the chunk this long. */
void loans_note_length(struct chunk_keeper *k, const struct chunk_record *record);

/* --- collect.c --- */

void collect_tick(struct chunk_keeper *k);
void collect_end(struct chunk_keeper *k);
/* No record lists the copy now. It is deleted when the last commit is stable. */
void collect_doom(struct chunk_keeper *k, const struct chunk_copy *copy, uint64_t chunk);
/* The chunk's record has got copies back: what was doomed of it is judged again. */
void collect_reprieve(struct chunk_keeper *k, uint64_t chunk);
/* Every chunk is whole: the strays that K9 has spared are judged again. */
void collect_spared(struct chunk_keeper *k);
/* Is a copy on this disk about to be deleted? */
bool collect_frees(const struct chunk_keeper *k, const struct chunk_peer *peer);

#endif
