/* SPDX-License-Identifier: MIT
 *
 * segments.h: the table of segment files.
 *
 * Law
 *   S1  Numbers grow; a number is never used twice. Bytes are only ever appended to the head.
 *   S2  live is the sum of the weights of the entries in the segment that the index refers to;
 *       appended that of all entries ever put there, but for those that others like them have
 *       taken the place of (move.c, V5). appended - live, and the frames of single commits, are
 *       what cleaning gives back.
 *   S3  A doomed segment holds nothing that the index in memory refers to; its file goes once a
 *       checkpoint that began after it was doomed is durable.
 *   S4  The table's sums and lists are kept up with each change, so that no commit, sync or read
 *       looks at all segments.
 */
#ifndef PACTFS_STORE_SEGMENTS_H
#define PACTFS_STORE_SEGMENTS_H

#include <bsd/sys/queue.h>

#include "core/base/stamp.h"
#include "core/env/env.h"
#include "core/store/place.h"

#define SEGMENT_WORTH_PART 25u /* a segment with a smaller part dead is never cleaned */

enum segment_state {
    SEGMENT_SPARE,  /* made, empty, waits to become the head */
    SEGMENT_HEAD,   /* is appended to */
    SEGMENT_SEALED, /* full */
    SEGMENT_DOOMED, /* see S3 */
};

struct segment {
    uint32_t number;
    enum segment_state state;
    struct env_file *file; /* NULL: not open */
    uint32_t bytes;        /* of the file in use, from its start */
    uint32_t reserved;     /* of a spare or the head: bytes of the file that have disk space */
    uint32_t zeroed;       /* up to here zeros were written ahead of the log; see log.c */
    uint64_t live, appended;
    uint32_t frames;    /* records that are single commits */
    uint32_t tombs;     /* deletions and holes ever put here */
    uint32_t readers;   /* jobs that use the file */
    bool dirty;         /* the table entry has changed since the last checkpoint */
    bool unsynced;      /* the file has bytes that were not synced */
    bool guard;         /* see apply.c, A5 */
    bool damaged;       /* do not clean: something in it cannot be read */
    bool discard;       /* clean: nothing refers to what cannot be read; damage.c, D3 */
    struct stamp first; /* of the first commit in it; ZERO: there is none */
    bool looked;        /* for that; else it is not known */
    uint64_t doomed_at; /* number of the checkpoint that must be durable before the file goes */
    uint64_t yield;     /* segment_yield, as the table's sum has it */
    uint64_t overwritten_ns; /* heat.h: when a page in it was last overwritten; 0: never */
    uint64_t deleted;        /* likewise: bytes of its pages that were deleted */
    TAILQ_ENTRY(segment) of_open, of_doomed, of_unsynced;
};
TAILQ_HEAD(segment_list, segment);

/* Segments in order of their number. */
struct segments {
    struct segment **items;
    uint32_t count, room;
    uint32_t last_number;                   /* the greatest ever used */
    uint64_t live, appended, frames, bytes; /* sums over HEAD and SEALED */
    uint64_t yield;                         /* the sum of segment_yield */
    struct segment_list open;               /* with a file, the least recently used first */
    struct segment_list doomed;
    uint32_t open_count, doomed_count;
    uint64_t doomed_bytes;
};

void segments_init(struct segments *table);
void segments_free(struct segments *table, const struct env *env);
/* NULL when there is none with that number. */
struct segment *segments_find(const struct segments *table, uint32_t number);
/* The first segment with a number >= `number` that is not a spare, or NULL. */
struct segment *segments_from(const struct segments *table, uint32_t number);
/* Adds an empty one; the number must be greater than all before, except while a store is opened. */
struct segment *segments_add(struct segments *table, uint32_t number, enum segment_state state);
void segments_remove(struct segments *table, struct segment *segment, const struct env *env);
/* The table closes the file from now on. */
void segments_set_file(struct segments *table, struct segment *segment, struct env_file *file);
void segments_use_file(struct segments *table, struct segment *segment);
void segments_close_file(struct segments *table, struct segment *segment, const struct env *env);
/* From SPARE to HEAD, to SEALED, to DOOMED. */
void segments_advance(struct segments *table, struct segment *segment, enum segment_state state);
void segments_set_damaged(struct segments *table, struct segment *segment, bool damaged);

/* Accounting (S2), keeps the sums right. */
void segments_append(struct segments *table, struct segment *segment, uint32_t weight);
void segments_live(struct segments *table, uint32_t number, int64_t delta);
/* An entry that is not live any more would be written again all the same, if cleaning met it. */
void segments_gain_nothing(struct segments *table, uint32_t number, uint32_t weight);
/* Bytes that cleaning the segment would give back / all would. */
uint64_t segment_reclaimable(const struct segment *segment);
uint64_t segments_reclaimable(const struct segments *table);
/* Is it sealed and sound, and is enough of it dead to be worth the copying? */
bool segment_is_worth_cleaning(const struct segment *segment);
/* What cleaning gives back of such a one; else 0. */
uint64_t segment_yield(const struct segment *segment);
/* Recomputes the sums after entries were loaded. */
void segments_sum(struct segments *table);
/* Asserts S1 and S4; slow. */
void segments_check(const struct segments *table);

/* PATH/seg/0000002a.seg; returns buf. */
const char *segment_path(const char *store_path, uint32_t number, char *buf, size_t size);
/* The number in a file name, 0 when it is not a segment's. */
uint32_t segment_number_of(const char *name);

#define SEGMENT_VALUE 33u
/* The index's record of a segment, at most SEGMENT_VALUE bytes; returns its length. */
size_t segment_encode(const struct segment *segment, uint8_t out[SEGMENT_VALUE]);
enum err segment_decode(struct bytes value, struct segment *segment);

#endif
