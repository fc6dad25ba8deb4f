/* SPDX-License-Identifier: MIT
 *
 * oplog.c: see oplog.h.
 */
#include "core/replica/primary_backup/oplog.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mutants_strong.h"
#include "core/replica/ancestry.h"
#include "core/replica/group.h"
#include "core/replica/primary_backup/window.h"

struct oplog {
    struct store *store;
    const struct window *window;
    struct group *group;
    uint32_t history; /* OL4: counts the state transfers; never 0 */
    struct ancestry_cache known;
};

struct oplog *oplog_new(struct store *store, const struct window *window, struct group *group)
{
    struct oplog *log = zalloc(sizeof *log);
    *log = (struct oplog){.store = store, .window = window, .group = group, .history = 1};
    return log;
}

void oplog_free(struct oplog *log)
{
    free(log);
}

void oplog_replaced(struct oplog *log)
{
    log->history++;
    oplog_limit_commit(log);
}

/* --- positions --- */

struct log_pos oplog_at(const struct oplog *log, struct stamp stamp)
{
    return (struct log_pos){.pos_stamp = stamp, .pos_history = log->history};
}

struct log_pos oplog_last(const struct oplog *log)
{
    return oplog_at(log, store_last_stamp(log->store));
}

struct log_pos log_pos_claim(struct stamp stamp, uint64_t timeline)
{
    return (struct log_pos){.pos_stamp = stamp, .pos_timeline = timeline};
}

bool log_pos_is_start(struct log_pos pos)
{
    return stamp_equal(pos.pos_stamp, STAMP_ZERO);
}

struct stamp log_pos_stamp(struct log_pos pos)
{
    return pos.pos_stamp;
}

static bool is_matched(const struct oplog *log, struct log_pos pos)
{
    return pos.pos_history == log->history || log_pos_is_start(pos);
}

/* The timeline that wrote this log at that time. 0: it is not known, or the log ends before. */
static uint64_t timeline_at(struct oplog *log, struct stamp stamp)
{
    if (stamp.time > store_last_stamp(log->store).time)
        return 0;
    (void)ancestry_refresh(&log->known, log->store);
    return timeline_of(stamp_on(&log->known.ancestry, stamp));
}

uint64_t oplog_timeline(struct oplog *log, struct log_pos pos)
{
    return is_matched(log, pos) ? timeline_at(log, pos.pos_stamp) : pos.pos_timeline;
}

/* OL2 */
bool oplog_match(struct oplog *log, struct log_pos *pos)
{
    if (is_matched(log, *pos))
        return true;
    const bool named = pos->pos_timeline && !MUTANT(equal_stamps_match);
    const uint64_t own = named ? timeline_at(log, pos->pos_stamp) : 0;
    const bool matches = own ? own == pos->pos_timeline
                             : stamp_equal(pos->pos_stamp, store_last_stamp(log->store)) ||
                                   window_after(log->window, pos->pos_stamp);
    if (matches)
        *pos = oplog_at(log, pos->pos_stamp);
    return matches;
}

/* --- comparing --- */

/* Of two records of one log. */
static enum timeline_relation by_time(struct log_pos a, struct log_pos b)
{
    const int order = stamp_compare(a.pos_stamp, b.pos_stamp);
    if (order == 0)
        return TIMELINE_EQUAL;
    return order < 0 ? TIMELINE_ANCESTOR : TIMELINE_DESCENDANT;
}

/* Had this log left that timeline by then? After timeline_at, which reads the ancestry. */
static bool has_left(const struct oplog *log, uint64_t timeline, struct stamp stamp)
{
    for (uint32_t i = 0; i < log->known.ancestry.count; i++) {
        const struct timeline *child = &log->known.ancestry.timelines[i];
        if (child->parent == timeline && child->fork < stamp.time)
            return true;
    }
    return false;
}

/* Of a matched position and a claim that could not be matched. */
static bool have_diverged(struct oplog *log, struct log_pos matched, struct log_pos claim)
{
    if (claim.pos_stamp.time <= matched.pos_stamp.time)
        return timeline_at(log, claim.pos_stamp) != 0;
    return timeline_at(log, matched.pos_stamp) &&
           has_left(log, claim.pos_timeline, matched.pos_stamp);
}

enum timeline_relation oplog_compare(struct oplog *log, struct log_pos a, struct log_pos b)
{
    if (log_pos_is_start(a) || log_pos_is_start(b))
        return by_time(a, b);
    const bool has_a = oplog_match(log, &a), has_b = oplog_match(log, &b);
    if (has_a && has_b)
        return by_time(a, b); /* OL1 */
    const uint64_t of_a = oplog_timeline(log, a), of_b = oplog_timeline(log, b);
    if (!of_a || !of_b)
        return stamp_equal(a.pos_stamp, b.pos_stamp) ? TIMELINE_EQUAL : TIMELINE_UNKNOWN;
    if (of_a == of_b)
        return by_time(a, b); /* a timeline has one writer */
    if ((has_a && have_diverged(log, a, b)) || (has_b && have_diverged(log, b, a)))
        return TIMELINE_FORKED;
    return TIMELINE_UNKNOWN; /* OL3 */
}

struct log_pos oplog_min(struct oplog *log, struct log_pos a, struct log_pos b)
{
    INVARIANT(is_matched(log, a) && is_matched(log, b));
    return by_time(b, a) == TIMELINE_ANCESTOR ? b : a;
}

struct log_pos oplog_max(struct oplog *log, struct log_pos a, struct log_pos b)
{
    INVARIANT(is_matched(log, a) && is_matched(log, b));
    return by_time(b, a) == TIMELINE_DESCENDANT ? b : a;
}

bool log_pos_outranks(struct log_pos a, struct log_pos b)
{
    return by_time(a, b) == TIMELINE_DESCENDANT;
}

/* --- the commit point --- */

struct log_pos oplog_committed(const struct oplog *log)
{
    return oplog_at(log, log->group->committed);
}

struct log_pos oplog_stable(const struct oplog *log)
{
    return oplog_at(log, log->group->stable);
}

bool oplog_commit(struct oplog *log, struct log_pos pos)
{
    const struct log_pos before = oplog_committed(log);
    log->group->committed = oplog_max(log, before, pos).pos_stamp;
    return !stamp_equal(log->group->committed, before.pos_stamp);
}

void oplog_stabilise(struct oplog *log, struct log_pos pos)
{
    log->group->stable = oplog_max(log, oplog_stable(log), pos).pos_stamp;
}

void oplog_limit_commit(struct oplog *log)
{
    log->group->committed = oplog_min(log, oplog_committed(log), oplog_last(log)).pos_stamp;
    log->group->stable = oplog_min(log, oplog_stable(log), oplog_last(log)).pos_stamp;
}

/* --- notes and witnesses --- */

void stamp_put(struct cursor *cursor, struct stamp stamp)
{
    put_u64(cursor, stamp.time);
    put_u32(cursor, stamp.node);
}

struct stamp stamp_get(struct cursor *cursor)
{
    const uint64_t time = get_u64(cursor);
    return (struct stamp){time, get_u32(cursor)};
}

struct timeline_position stamp_on(const struct ancestry *ancestry, struct stamp stamp)
{
    return (struct timeline_position){ancestry, stamp.time};
}
