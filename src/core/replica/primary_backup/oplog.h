/* SPDX-License-Identifier: MIT
 *
 * oplog.h: positions in a volume's log of operations, and the one function that tells whether
 * one includes another.
 *
 * A timestamp alone is no position. A deposed primary whose clock was ahead leaves records that are
 * later than those of its successor, and a node and its clone can issue equal ones. So a position
 * from another replica also names the timeline of its record (core/base/timeline.h), as one in Raft
 * names the term. private.h keeps the rest of the engine from comparing timestamps.
 *
 * Definitions
 *   matched  a position that is known to be in this replica's history: in its log, or in the
 *            records that its primary is about to send
 *   claim    any other position, as a message states it
 *
 * Invariants
 *   OL1  Matched positions are totally ordered.
 *   OL2  A claim is matched only if its timeline wrote this log at its timestamp.
 *   OL3  Without a timeline, it is equal only to a record with exactly its timestamp. All else is
 *        TIMELINE_UNKNOWN, and counts as no acknowledgement. That concerns hoards, release 0.6, old
 *        logs, and records from the disk, which are sent only after a position has been checked.
 *   OL4  A state transfer replaces the history. Positions that were matched before are claims.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_OPLOG_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_OPLOG_H

#include "core/base/stamp.h"
#include "core/base/timeline.h"

struct group;
struct oplog;
struct store;
struct window;

/* The end of one record. Zeros are LOG_START. The members are private to oplog.c. */
struct log_pos {
    struct stamp pos_stamp;
    uint32_t pos_history;  /* in which it was matched (OL4); 0: it is a claim */
    uint64_t pos_timeline; /* of a claim; 0: it names none */
};

/* Before the first record, and so part of every log. */
#define LOG_START ((struct log_pos){{0, 0}, 0, 0})

/* The group has the commit point, for the modules that serve clients. */
struct oplog *oplog_new(struct store *store, const struct window *window, struct group *group);
void oplog_free(struct oplog *log);
/* OL4: a state transfer has ended. */
void oplog_replaced(struct oplog *log);

/* --- positions --- */

struct log_pos oplog_last(const struct oplog *log);
/* Matches a timestamp from this replica's own store, or from a primary whose log continues it. */
struct log_pos oplog_at(const struct oplog *log, struct stamp stamp);
struct log_pos log_pos_claim(struct stamp stamp, uint64_t timeline);
/* OL2. True: this log has the record, and *pos is matched now. */
bool oplog_match(struct oplog *log, struct log_pos *pos);
bool log_pos_is_start(struct log_pos pos);

/* The two parts of a position, for a message. Not inside store_on_record. */
struct stamp log_pos_stamp(struct log_pos pos);
uint64_t oplog_timeline(struct oplog *log, struct log_pos pos);

/* --- comparing; not inside store_on_record --- */

/* What `a` is to `b`. TIMELINE_FORKED: their logs have diverged. */
enum timeline_relation oplog_compare(struct oplog *log, struct log_pos a, struct log_pos b);

static inline bool oplog_equal(struct oplog *log, struct log_pos a, struct log_pos b)
{
    return oplog_compare(log, a, b) == TIMELINE_EQUAL;
}

/* A log that ends at `a` is known to have the record `b`. */
static inline bool oplog_includes(struct oplog *log, struct log_pos a, struct log_pos b)
{
    const enum timeline_relation relation = oplog_compare(log, a, b);
    return relation == TIMELINE_EQUAL || relation == TIMELINE_DESCENDANT;
}

/* The earlier and the later of two matched positions (OL1). */
struct log_pos oplog_min(struct oplog *log, struct log_pos a, struct log_pos b);
struct log_pos oplog_max(struct oplog *log, struct log_pos a, struct log_pos b);

/* A total order that all replicas agree on, and in which a log follows its prefixes. It chooses
 * between logs, such as those of two candidates. It does not show that `a` includes `b`. */
bool log_pos_outranks(struct log_pos a, struct log_pos b);

/* --- the commit point --- */

struct log_pos oplog_committed(const struct oplog *log);
/* Committed, and on the disk of every member. */
struct log_pos oplog_stable(const struct oplog *log);
/* These take a matched position, and never move back. True: it has advanced. */
bool oplog_commit(struct oplog *log, struct log_pos pos);
void oplog_stabilise(struct oplog *log, struct log_pos pos);
/* This log has all that is committed. A commit point beyond its end belongs to a history that was
 * given up, by a rescue or in a lapse. */
void oplog_limit_commit(struct oplog *log);

/* --- for notes on the disk, and for a witness, which has no log --- */

void stamp_put(struct cursor *cursor, struct stamp stamp);
struct stamp stamp_get(struct cursor *cursor);
struct timeline_position stamp_on(const struct ancestry *ancestry, struct stamp stamp);

#endif
