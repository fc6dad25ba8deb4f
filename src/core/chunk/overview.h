/* SPDX-License-Identifier: MIT
 *
 * overview.h: what the primary knows of its volume's chunks, for status, `leave` and `scrub`.
 */
#ifndef PACTFS_CHUNK_OVERVIEW_H
#define PACTFS_CHUNK_OVERVIEW_H

#include "core/chunk/client.h"
#include "core/chunk/keeper.h"

#define CHUNK_FILES_TOLD 8u

struct chunk_counts {
    uint64_t chunks, bytes;         /* bytes: of one copy of each */
    uint64_t coded_bytes, s3_bytes; /* of those: erasure coded; in S3 stores */
    uint64_t origin_bytes;          /* of those: not imported yet (origin.h) */
    uint64_t missing; /* copies that the contract wants, and that cannot be read now */
    uint64_t missing_bytes;
    uint64_t damaged;      /* copies that are marked so */
    uint64_t unreadable;   /* chunks without a readable copy */
    uint64_t lost_objects; /* those of them that are in S3 */
    uint64_t misplaced;    /* copies that have to move: their disk drains, or shares a domain */
    uint64_t misplaced_bytes;
    uint64_t unplaceable; /* chunks that need a new copy, for which no disk qualifies */
    uint64_t awaiting;    /* not among those: written with fewer copies, for a disk that is away */
    /* So many more node failures can make an incomplete chunk unreadable; 0: none is incomplete. */
    uint32_t fatal_failures;
    uint32_t file_count;
    uint64_t files[CHUNK_FILES_TOLD]; /* inodes of the first unreadable chunks */
};

struct chunk_overview {
    bool current; /* the counts are stable, and of the disks as they are now */
    bool counted; /* likewise, but the last changes may not be stable yet */
    struct chunk_counts counts;
    uint32_t clones; /* under way */
    bool balances, holds;
    bool searches;    /* unreadable chunks are being looked for */
    uint64_t rate;    /* bytes a second, of the last clones; 0: not known */
    uint64_t wait_ns; /* until the last disk that is away counts as lost; UINT64_MAX: never */
    uint64_t left_ns; /* until no copy is missing or misplaced; UINT64_MAX: not known */
    const struct chunk_peer *disks; /* valid until the loop goes on */
    uint32_t disk_count;
    const char *s3_failure, *cold_obstacle; /* likewise; NULL: none. See cold/cold.h */
};
/* False: this replica does not lead, or the volume has no chunk servers. */
bool chunk_keeper_overview(const struct chunk_keeper *keeper, struct chunk_overview *out);

struct chunk_scrub {
    uint64_t id;            /* 0: none was requested in this reign */
    bool running;           /* until the repairs that can be made are made */
    uint64_t copies, bytes; /* that were verified */
    uint64_t damaged;       /* copies */
    uint64_t skipped;       /* copies whose disk did not answer */
};
/* Begins to verify every copy, unless that is under way. As for the overview. */
bool chunk_keeper_scrub(struct chunk_keeper *keeper);
struct chunk_scrub chunk_keeper_scrubbed(const struct chunk_keeper *keeper);

#define CHUNK_OBJECTS_PAGE 512u

struct chunk_objects {
    const char *store;
    uint64_t from; /* in: the first chunk; out: the next, 0 when that was all */
    uint32_t count;
    struct chunk_name names[CHUNK_OBJECTS_PAGE];
};
/* The next objects that records list in that store, without lost ones. False: ask again later. */
bool chunk_keeper_objects(struct chunk_keeper *keeper, struct chunk_objects *page);
/* Their quarantine is over: deletes those that no record lists. False: likewise, for example
 * because one may be the last copy of a chunk. */
bool chunk_keeper_discard(struct chunk_keeper *keeper, const struct chunk_objects *page);

#endif
