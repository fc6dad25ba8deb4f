/* SPDX-License-Identifier: MIT
 *
 * gaps.h: restores unreadable records of a closed store's log from the log of another replica.
 *
 * Replicas with one order of commits have the same records, each in its own frames (replicate.h).
 * A *gap* is a run of records whose frames are unreadable. The records around it tell how many
 * there were, how long they were together, and between which stamps they lie.
 *
 * Invariants
 *   GP1  Records are taken only from a log that has the very commit that bounds the gap.
 *   GP2  A gap is filled only if their number, order and length fit exactly. So a gap that held a
 *        replica's own record, such as a vote, stays.
 *   GP3  No readable record changes, and a segment is replaced atomically.
 *
 * All calls block and read segment files only. The source's store may be open, or damaged itself.
 */
#ifndef PACTFS_STORE_GAPS_H
#define PACTFS_STORE_GAPS_H

#include "core/base/text.h"
#include "core/store/frame.h"
#include "core/store/store.h"

#define GAPS_MAX      64u
#define GAP_BYTES_MAX (32u << 20)
#define GAPS_REPLAYED (UINT64_C(1) << 30) /* more of the log than a start replays */

struct log_files {
    struct env *env;
    const char *path; /* of the store */
    const uint8_t *uuid;
};

/* The commits between two stamps. */
struct log_span {
    struct stamp after, until;
    bool inclusive; /* of the commit at `until` */
};

struct record_gap {
    struct place from, to; /* the end of the record before it; the start of the one after it */
    struct frame before;
    uint64_t count; /* of records; 0: only the header of the segment `to` is damaged */
    struct log_span span;
};

/* Looks through the newest segments, about `bytes` of them. Returns the number of gaps. Segments
 * that the cleaner has removed are no gap. */
uint32_t log_find_gaps(const struct log_files *log, uint64_t bytes,
                       struct record_gap out[GAPS_MAX]);

/* Sets *records to this log's commits in the span: for each, the lengths of head and payload
 * (4 bytes each), then both. LOG_GONE: see GP1; LIMIT: they exceed GAP_BYTES_MAX. */
enum err log_collect(const struct log_files *log, const struct log_span *span,
                     struct text *records);

/* Replaces a segment file atomically. */
typedef enum err segment_saver(struct env *env, const char *path, struct bytes contents);
/* `records` are from log_collect, and are not trusted. DECODE: they do not fit (GP2). */
enum err log_fill(const struct log_files *log, const struct record_gap *gap, struct bytes records,
                  segment_saver *save);

#endif
