/* SPDX-License-Identifier: MIT
 *
 * lineage.c: see lineage.h. The store has it in two parts: the history, which changes with the
 * view, and a few bytes of progress, which are written only beside other records.
 */
#include "core/replica/lineage.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/quota.h"
#include "core/replica/ancestry.h"
#include "core/replica/group.h"
#include "core/store/chunked.h"
#include "core/store/own.h"
#include "core/txn/staged.h"

#define PROGRESS_NS UINT64_C(1000000000)

/* --- encoding; a later version may append to each part --- */

static void write_stamp(struct cursor *c, struct stamp stamp)
{
    put_u64(c, stamp.time);
    put_u32(c, stamp.node);
}

static struct stamp read_stamp(struct cursor *c)
{
    uint64_t time = get_u64(c);
    return (struct stamp){time, get_u32(c)};
}

static void write_position(struct cursor *c, const struct log_position *position)
{
    put_u64(c, position->view);
    put_u64(c, position->fingerprint);
    write_stamp(c, position->last);
}

static void read_position(struct cursor *c, struct log_position *position)
{
    position->view = get_u64(c);
    position->fingerprint = get_u64(c);
    position->last = read_stamp(c);
}

static void write_members(struct cursor *c, const struct view *view)
{
    INVARIANT(view->count <= GROUP_MAX);
    put_u64(c, view->number);
    put_u32(c, view->primary);
    put_u32(c, view->count);
    for (uint32_t i = 0; i < view->count; i++)
        put_u32(c, view->members[i]);
}

static uint32_t read_count(struct cursor *c, uint32_t most)
{
    uint32_t count = get_u32(c);
    c->bad |= count > most;
    return c->bad ? 0 : count;
}

static void write_history(struct cursor *c, const struct lineage *l)
{
    write_members(c, &l->view);
    put_u64(c, l->view.lapse);
    put_u32(c, l->tenure_count);
    for (uint32_t i = 0; i < l->tenure_count; i++) {
        write_position(c, &l->tenures[i].end);
        put_u32(c, l->tenures[i].state);
    }
    put_u32(c, l->gap_count);
    for (uint32_t i = 0; i < l->gap_count; i++) {
        write_stamp(c, l->gaps[i].after);
        write_stamp(c, l->gaps[i].before);
    }
}

static bool read_history(struct cursor *c, struct lineage *l)
{
    l->view.number = get_u64(c);
    l->view.primary = get_u32(c);
    l->view.count = read_count(c, GROUP_MAX);
    for (uint32_t i = 0; i < l->view.count; i++)
        l->view.members[i] = get_u32(c);
    l->view.lapse = get_u64(c);
    l->tenure_count = read_count(c, LINEAGE_TENURES);
    for (uint32_t i = 0; i < l->tenure_count; i++) {
        read_position(c, &l->tenures[i].end);
        l->tenures[i].state = (enum tenure_state)read_count(c, TENURE_COMPLETE);
    }
    l->gap_count = read_count(c, LINEAGE_GAPS);
    for (uint32_t i = 0; i < l->gap_count; i++) {
        l->gaps[i].after = read_stamp(c);
        l->gaps[i].before = read_stamp(c);
    }
    return !c->bad && (l->tenure_count ? view_sound(&l->view) : !l->view.number);
}

static void write_progress(struct cursor *c, const struct lineage *l)
{
    write_stamp(c, l->last);
    write_stamp(c, l->committed);
    write_position(c, &l->start);
    put_u8(c, l->changed);
    put_u8(c, l->current);
}

static bool read_progress(struct cursor *c, struct lineage *l)
{
    l->last = read_stamp(c);
    l->committed = read_stamp(c);
    read_position(c, &l->start);
    l->changed = get_u8(c) != 0;
    l->current = get_u8(c) != 0;
    return !c->bad;
}

static const struct ancestry *known_ancestry(const struct lineage *l)
{
    static const struct ancestry unknown;
    return stamp_equal(l->ancestry_at, l->last) ? &l->ancestry : &unknown;
}

static void write_ancestry(struct cursor *c, const struct lineage *l)
{
    uint8_t bytes[ANCESTRY_BYTES];
    struct ancestry newest = *known_ancestry(l);
    struct bytes encoded = ancestry_encode(&newest, bytes);
    for (; encoded.len > cursor_left(c); encoded = ancestry_encode(&newest, bytes))
        newest.count--;
    put_bytes(c, encoded.data, encoded.len);
}

struct bytes lineage_encode(const struct lineage *lineage, uint8_t out[LINEAGE_BYTES])
{
    struct cursor c = cursor_over(out, LINEAGE_BYTES);
    write_history(&c, lineage);
    write_progress(&c, lineage);
    write_ancestry(&c, lineage);
    INVARIANT(!c.bad);
    return (struct bytes){out, LINEAGE_BYTES - cursor_left(&c)};
}

bool lineage_decode(struct bytes bytes, struct lineage *out)
{
    struct cursor c = cursor_over(bytes.data, bytes.len);
    memset(out, 0, sizeof *out);
    if (!read_history(&c, out) || !read_progress(&c, out)) {
        memset(out, 0, sizeof *out);
        return false;
    }
    const size_t left = cursor_left(&c); /* 0 before release 0.6 */
    (void)ancestry_decode((struct bytes){bytes.data + bytes.len - left, left}, &out->ancestry);
    out->ancestry_at = out->last;
    return true;
}

/* --- the history --- */

/* Without the lapse, which replicas that vote learn later than the view. */
static uint64_t fingerprint(const struct view *view)
{
    uint8_t bytes[sizeof *view] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    write_members(&c, view);
    INVARIANT(!c.bad);
    return checksum64(bytes, sizeof bytes - cursor_left(&c), 0);
}

static struct tenure *newest_tenure(struct lineage *l)
{
    return l->tenure_count ? &l->tenures[l->tenure_count - 1] : NULL;
}

static struct log_gap *open_gap(struct lineage *l)
{
    struct log_gap *gap = l->gap_count ? &l->gaps[l->gap_count - 1] : NULL;
    return gap && stamp_equal(gap->before, STAMP_MAX) ? gap : NULL;
}

static struct log_position position_of(const struct lineage *l)
{
    return (struct log_position){l->view.number, fingerprint(&l->view), l->last};
}

static void begin_gap(struct lineage *l)
{
    if (open_gap(l))
        l->gap_count--;
    if (l->gap_count == LINEAGE_GAPS)
        memmove(l->gaps, l->gaps + 1, --l->gap_count * sizeof *l->gaps);
    l->gaps[l->gap_count++] = (struct log_gap){l->last, STAMP_MAX};
}

/* The locations of chunks, quotas and prepared transactions are stored among the sessions. */
static bool outlasts_sessions(const struct object_key *key)
{
    uint64_t txn;
    return key->kind != OBJECT_SESSION || object_is_of_chunk(key) || quota_is(key) ||
           staged_is(key, &txn);
}

void lineage_recorded(struct lineage *lineage, const struct store_record *record)
{
    struct log_gap *gap = open_gap(lineage);
    if (gap) {
        gap->before = record->stamp;
        lineage->history_unsaved = true;
    }
    lineage->last = record->stamp;
    if (!record->payload_len && !store_record_writes(record, outlasts_sessions))
        return;
    const struct tenure *tenure = newest_tenure(lineage);
    lineage->changed = true;
    lineage->written = tenure && tenure->state == TENURE_OPEN
                           ? position_of(lineage)
                           : (struct log_position){.last = record->stamp};
}

void lineage_replayed(struct lineage *lineage, const struct store_record *record)
{
    if (lineage->replayed && open_gap(lineage))
        lineage->gap_count--;
    lineage_recorded(lineage, record);
    lineage->replayed = true;
    begin_gap(lineage);
    INVARIANT(open_gap(lineage) != NULL);
}

static void set_state(struct lineage *l, struct tenure *tenure, enum tenure_state state)
{
    INVARIANT(state != TENURE_COMPLETE || l->current); /* LN2 */
    l->history_unsaved |= tenure->state != state;
    tenure->state = state;
}

void lineage_follow(struct lineage *lineage, const struct view *view)
{
    struct tenure *tenure = newest_tenure(lineage);
    INVARIANT(!view || view_sound(view));
    if (tenure && view && tenure->end.fingerprint == fingerprint(view)) {
        set_state(lineage, tenure, TENURE_OPEN);
        tenure->end.last = lineage->last;
        return;
    }
    if (tenure)
        set_state(lineage, tenure, view && lineage->current ? TENURE_COMPLETE : TENURE_PARTIAL);
    if (!view)
        return;
    if (lineage->tenure_count == LINEAGE_TENURES)
        memmove(lineage->tenures, lineage->tenures + 1, --lineage->tenure_count * sizeof *tenure);
    lineage->view = *view;
    lineage->tenures[lineage->tenure_count++] = (struct tenure){position_of(lineage), TENURE_OPEN};
    /* This view may be the first to acknowledge it. */
    if (!lineage->written.view || stamp_less(lineage->committed, lineage->written.last))
        lineage->written = position_of(lineage);
    lineage->history_unsaved = true;
}

void lineage_confirm(struct lineage *lineage, struct stamp committed)
{
    const struct tenure *tenure = newest_tenure(lineage);
    if (!tenure || tenure->state != TENURE_OPEN || stamp_equal(committed, STAMP_ZERO) ||
        stamp_less(lineage->last, committed))
        return;
    lineage->current = true;
    lineage->committed = committed;
}

void lineage_clear(struct lineage *lineage, struct stamp last)
{
    bool unsaved = lineage->history_unsaved || lineage->tenure_count || lineage->gap_count;
    *lineage = (struct lineage){.last = last,
                                .written.last = last,
                                .changed = true,
                                .history_unsaved = unsaved,
                                .saved_last = last};
}

/* --- LN1 --- */

static bool load_part(struct lineage *l, struct store *store, uint64_t place,
                      bool (*read)(struct cursor *c, struct lineage *l))
{
    struct bytes bytes;
    if (store_get_own(store, place, &bytes) != OK || !bytes.len)
        return false;
    struct cursor c = cursor_over(bytes.data, bytes.len);
    return read(&c, l);
}

void lineage_load(struct lineage *lineage, struct store *store)
{
    struct stamp last = store_last_stamp(store);
    memset(lineage, 0, sizeof *lineage);
    if (!load_part(lineage, store, OWN_LINEAGE_HISTORY, read_history))
        memset(lineage, 0, sizeof *lineage); /* LN4 */
    bool unchanged = load_part(lineage, store, OWN_LINEAGE_PROGRESS, read_progress) &&
                     !lineage->changed && stamp_equal(lineage->last, last);
    struct tenure *tenure = newest_tenure(lineage);
    lineage->last = lineage->saved_last = last;
    if (tenure && tenure->state == TENURE_OPEN)
        tenure->end.last = last;
    if (!unchanged)
        lineage->start = position_of(lineage);
    lineage->written = lineage->start;
    lineage->changed = lineage->current = false; /* LN2 */
    begin_gap(lineage);
    lineage_read_ancestry(lineage, store);
}

void lineage_read_ancestry(struct lineage *lineage, struct store *store)
{
    ancestry_of_store(store, &lineage->ancestry);
    lineage->ancestry_at = store_last_stamp(store);
}

static bool save_part(const struct lineage *l, struct store *store, uint64_t place,
                      void (*write)(struct cursor *c, const struct lineage *l))
{
    uint8_t bytes[LINEAGE_BYTES] = {0};
    struct cursor c = cursor_over(bytes, sizeof bytes);
    write(&c, l);
    INVARIANT(!c.bad);
    return store_set_own(store, place, (struct bytes){bytes, sizeof bytes - cursor_left(&c)}) == OK;
}

/* LN5: as if it had started right after that change. */
void lineage_save_last(const struct lineage *lineage, struct store *store)
{
    if (!lineage->changed || !lineage->written.view || lineage->history_unsaved ||
        MUTANT(stop_forgets_last_change))
        return;
    struct lineage last = *lineage;
    last.start = lineage->written;
    last.changed = false;
    (void)save_part(&last, store, OWN_LINEAGE_PROGRESS,
                    write_progress); /* else it is as after a crash */
}

void lineage_save(struct lineage *lineage, struct store *store, uint64_t now_ns)
{
    /* That no file has changed is believed only if no record follows. */
    bool progressed = !stamp_equal(lineage->saved_last, lineage->last) &&
                      (!lineage->changed || now_ns - lineage->saved_ns >= PROGRESS_NS);
    if (!progressed && !lineage->history_unsaved)
        return;
    if (lineage->history_unsaved)
        lineage->history_unsaved = !save_part(lineage, store, OWN_LINEAGE_HISTORY, write_history);
    if (!lineage->history_unsaved &&
        save_part(lineage, store, OWN_LINEAGE_PROGRESS, write_progress)) {
        lineage->saved_last = lineage->last;
        lineage->saved_ns = now_ns;
    }
}

/* --- comparing --- */

bool lineage_in_gap(const struct lineage *lineage, struct stamp stamp)
{
    for (uint32_t i = 0; i < lineage->gap_count; i++)
        if (stamp_less(lineage->gaps[i].after, stamp) && stamp_less(stamp, lineage->gaps[i].before))
            return true;
    return false;
}

struct stamp lineage_contents(const struct lineage *lineage)
{
    return lineage->changed ? lineage->last : lineage->start.last;
}

/* What the log of `other`, up to this record, is to the log of `holder`. */
static enum timeline_relation relate(const struct lineage *other, struct stamp stamp,
                                     const struct lineage *holder)
{
    return timeline_compare((struct timeline_position){known_ancestry(other), stamp.time},
                            (struct timeline_position){known_ancestry(holder), holder->last.time});
}

static bool is_held(enum timeline_relation relation)
{
    return relation == TIMELINE_EQUAL || relation == TIMELINE_ANCESTOR;
}

bool lineage_lacks(const struct lineage *holder, const struct lineage *other, struct stamp stamp)
{
    const enum timeline_relation relation = relate(other, stamp, holder);
    return relation == TIMELINE_UNKNOWN ? lineage_in_gap(holder, stamp) : !is_held(relation);
}

/* Does the holder have all that the view of this position has acknowledged? */
static bool outlived(const struct lineage *holder, const struct log_position *position,
                     uint64_t lapse)
{
    INVARIANT(holder->tenure_count <= LINEAGE_TENURES);
    for (const struct tenure *t = holder->tenures; t < holder->tenures + holder->tenure_count; t++)
        if (t->end.fingerprint == position->fingerprint && lapse <= position->view &&
            (t->state == TENURE_COMPLETE || (t->state == TENURE_OPEN && holder->current)))
            return true;
    return false; /* LN4 */
}

bool lineage_outlived(const struct lineage *holder, const struct lineage *other, uint64_t lapse)
{
    const struct log_position last = position_of(other);
    return outlived(holder, &last, lapse);
}

/* The only guess of ancestry from stamps. It is for logs that have no timeline in common: a primary
 * before release 0.6 has written one of them, or 64 timelines lie between them. */
static bool holds_without_timelines(const struct lineage *holder,
                                    const struct log_position *position)
{
    if (stamp_equal(position->last, holder->last) ||
        stamp_equal(position->last, holder->start.last))
        return true;
    for (const struct tenure *t = holder->tenures; t < holder->tenures + holder->tenure_count; t++)
        if (t->end.fingerprint == position->fingerprint && !stamp_less(t->end.last, position->last))
            return true;
    return false; /* LN4 */
}

bool lineage_covers(const struct lineage *holder, const struct lineage *other, uint64_t lapse)
{
    const struct stamp contents = lineage_contents(other);
    const enum timeline_relation relation = relate(other, contents, holder);
    if (is_held(relation))
        return true;
    if (lineage_in_gap(holder, contents) ||
        (relation != TIMELINE_UNKNOWN && lineage_lacks(holder, other, other->committed)))
        return false;
    const struct log_position last = position_of(other);
    const struct log_position *start = other->changed ? &last : &other->start;
    if (outlived(holder, &last, lapse) || outlived(holder, start, lapse))
        return true;
    return relation == TIMELINE_UNKNOWN && /* LN6 */
           (holds_without_timelines(holder, &last) || holds_without_timelines(holder, start));
}

bool lineage_is_ahead(const struct lineage *lineage, const struct view *view)
{
    return lineage->view.number > view->number ||
           (view->number && lineage->view.number == view->number &&
            fingerprint(&lineage->view) != fingerprint(view));
}
