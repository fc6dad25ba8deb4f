/* SPDX-License-Identifier: MIT
 *
 * keeper.h: a replica's part in the chunks of its volume. Every replica can read them. The primary
 * also migrates pages from the log into new chunks, compacts sparse chunks, collects dead ones, and
 * repairs, drains and rebalances their copies (repair.h).
 *
 * Definitions
 *   stable   of a commit: on the disk of every member of the view, so every later view has it
 *   backlog  pages that clients have added to the log in this reign, and that wait for migration
 *   stray    a copy on a disk that the record of its chunk does not list
 *   foreign  of an id: this history of the volume has no proof that it issued it (issued.c)
 *
 * Invariants
 *   K1  A chunk's id is stable before its first byte is written, and is never used again.
 *   K2  Extents are committed only when their bytes are durable on all copies of the chunk, which
 *       are in different failure domains. Until then they stay in the log. A new chunk has as many
 *       copies as the volume has replicas. Only while fewer domains answer it has one in each that
 *       has space, and at least `least`; repair adds the others.
 *   K3  A chunk has one writer, in one reign: a job, or a client (direct.h). An append is repeated
 *       only with the same bytes.
 *   K4  Migration and compaction replace only what is unchanged since they read it. They change no
 *       inode and no block's contents, so they recall no lease.
 *   K5  A record is removed only when no current extent, snapshot, pin, retained version or read
 *       needs the chunk. That follows from stamps, not from the versions that this replica holds.
 *   K6  A copy is deleted only by its id, and only when a stable state has issued that id and does
 *       not list the copy. An error never counts as absence.
 *   K7  While the volume is held, after a rescue, no copy is deleted.
 *   K8  A stray with a foreign id is never deleted. It goes into quarantine.
 *   K9  A stray of a chunk that lacks copies is not deleted either.
 *   K10 Nothing is compacted while a replica is outside the view. A rescue may promote that one,
 *       and it could not find the unchanged pages in their new chunk.
 *   K11 A block that this primary has found in the log stays there while a snapshot holds it, or it
 *       would be stored twice. The backlog migrates regardless: else each snapshot would add its
 *       share to the log for as long as any other follows it.
 */
#ifndef PACTFS_CHUNK_KEEPER_H
#define PACTFS_CHUNK_KEEPER_H

#include "core/base/rate_limit.h"
#include "core/contract/cold.h"
#include "core/wire/message.h"

#define CHUNK_SERVERS_MAX 256u

struct buckets;
struct chunk_keeper;
struct chunk_name;

struct chunk_limits {
    uint32_t chunk_pages;   /* BLOCK_PAGES to CHUNK_PAGES_MAX */
    uint32_t append_pages;  /* of one request */
    uint64_t first_block;   /* files without data from this block on stay in the log */
    uint64_t backlog_bytes; /* migration begins at once beyond it, and writers wait beyond twice
                               that. At most a sixteenth of the primary's disk counts */
    uint64_t rest_ns;       /* else a file is migrated when it has not been written for so long */
    uint32_t small_pages;   /* extents of fewer are defragmented (defrag.h); 0: none */
    uint64_t inventory_ns;  /* between two listings of a disk */
    uint64_t scrub_ns;      /* every copy is verified once in this time; 0: only on request */
    uint32_t scrub_slices;  /* in so many parts */
    uint32_t direct_bytes;  /* clients may transfer so many directly (direct.h); 0: they may not */
    uint64_t marker_ns;     /* between two generation markers in an S3 store; 0: none is stored */
};
struct chunk_limits chunk_limits_default(void);

/* Where chunks belong; copies on other nodes move. count 0: the volume keeps new data in its log,
 * and its copies stay where they are. */
struct chunk_servers {
    uint32_t copies, least;                   /* K2; 1 <= least <= copies */
    uint32_t count, nodes[CHUNK_SERVERS_MAX]; /* ascending */
    uint64_t racks[CHUNK_SERVERS_MAX]; /* any number for each rack; 0: the node is its own domain */
    uint64_t replace_ns;               /* a disk that is away so long is lost; 0: never */
    bool holds;                        /* K7 */
    bool replica_away;                 /* K10 */
    bool returns;                      /* to data = log: returning.h */
    struct cold_policy cold;
    bool origin_keeps; /* the volume has moved here, and its origin is not released: origin.h */
    uint32_t gateway;  /* the node there that reads objects for it; 0: none answers */
};

/* What the node contributes. */
struct chunk_site {
    void (*servers)(void *ctx, struct chunk_servers *out); /* asked at every tick */
    void *ctx;
    struct chunk_limits limits;
    struct buckets *buckets; /* outlives the keeper */
    /* These objects are in quarantine: they stay in their store until chunk_keeper_discard. Each
     * listing names them again. May be NULL. */
    void (*quarantine)(void *ctx, const char *store, const struct chunk_name *names,
                       uint32_t count);
    uint8_t cell[16];
    /* As net_ops.send, to a node of the origin. May be NULL. */
    enum err (*to_origin)(void *ctx, uint32_t to, const struct env_iov *pieces, int count);
};

/* What the replica manager contributes. */
struct chunk_owner {
    uint64_t (*reign)(void *ctx); /* another number for each; 0: it does not lead */
    bool (*may_commit)(void *ctx);
    /* As store_commit, at the next stamp; may use the space that is held back for deletions. */
    enum err (*commit)(void *ctx, const struct write_set *writes);
    /* The time of a stamp that is after all commits so far, and before all that follow. */
    uint64_t (*new_id)(void *ctx);
    struct stamp (*stable)(void *ctx);
    bool (*is_locked)(void *ctx, uint64_t ino); /* by a transaction that must not be aborted */
    bool (*is_member)(void *ctx, uint32_t node);
    bool (*is_short)(void *ctx); /* a member's log has no space */
    void (*say)(void *ctx, const char *line);
};

struct chunk_keeper_options {
    struct env *env;
    struct net *net;
    struct store *store;
    uint64_t failover_ns;
    struct chunk_site site;
    struct rate_limit *repair_rate;  /* of clones and rebuilt fragments; outlives it; or NULL */
    const struct chunk_owner *owner; /* outlives the keeper */
    void *ctx;                       /* for it */
};

/* Becomes the store's chunk reader. It does nothing while the volume has neither servers nor
 * chunks. */
struct chunk_keeper *chunk_keeper_new(const struct chunk_keeper_options *options);
/* When it is not busy, or after the env has dropped all jobs. */
void chunk_keeper_free(struct chunk_keeper *keeper);

void chunk_keeper_tick(struct chunk_keeper *keeper); /* many times in `failover` */
void chunk_keeper_answered(struct chunk_keeper *keeper, uint32_t from,
                           const struct message *message);
void chunk_keeper_lost(struct chunk_keeper *keeper, uint32_t node);
/* The replica manager is ending: reads that wait for servers end with MOVED. */
void chunk_keeper_interrupt(struct chunk_keeper *keeper);
/* Is the store reading for it? */
bool chunk_keeper_busy(const struct chunk_keeper *keeper);

/* As store_commit, for every commit that makes or removes a chunk's record, or changes more in it
 * than `live`. */
enum err chunk_keeper_commit(struct chunk_keeper *keeper, const struct write_set *writes,
                             struct stamp stamp, bool frees);
/* These writes of clients are about to be committed. `keeper` may be NULL, here and below. */
void chunk_keeper_note(struct chunk_keeper *keeper, const struct write_set *writes);
/* How it is for a change of so many bytes, for which the logs have `space`: it waits while
 * migration catches up, or is about to give space back. */
enum store_space chunk_keeper_space(const struct chunk_keeper *keeper, enum store_space space,
                                    uint64_t bytes);
/* *space is that of the logs; it becomes what can be stored with all its copies. */
void chunk_keeper_left(struct chunk_keeper *keeper, struct env_space *space);

struct chunk_status {
    uint32_t files, jobs;                    /* that wait for migration; that are under way */
    uint64_t migrated, compacted, collected; /* chunks, since the start */
    uint64_t strays;
    uint64_t repaired, moved, damaged; /* copies, since the start: replaced; relocated; found bad */
    uint64_t cloned_bytes;
    uint64_t transcoded; /* chunks that got another encoding */
    uint64_t loans;      /* that have ended */
    uint64_t reviewed;   /* records that censuses have read */
};
void chunk_keeper_status(const struct chunk_keeper *keeper, struct chunk_status *out);

#endif
