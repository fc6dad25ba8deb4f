/* SPDX-License-Identifier: MIT
 *
 * journal.c: the journal as a whole: what a start finds, what a commit leaves, and what comes
 * from others.
 */
#include "core/replica/gossip/journal.h"
#include "core/replica/gossip/merging.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/bayou/ruled.h"
#include "core/replica/gossip/optimistic/verdict.h"
#include "core/replica/gossip/private.h"
#include "core/replica/gossip/stored.h"
#include "core/replica/reconcile/log.h"

#define STATE_FORM   1u
#define LOAD_MOST    4096u /* records that are looked for at once */
#define RERUNS_MOST  4u    /* of one commit, before what is done so far is committed */
#define RECORD_BYTES 256u  /* that the store needs for the objects of an update */
#define STATE_FIX    49u   /* bytes, and the past */

STATIC_ASSERT(STATE_FIX + PAST_BYTES(PAST_MOST) <= OBJECT_VALUE_MAX, "it is one object");

enum err look_page(struct journal *j, struct workspace *ws, struct object_key block, uint32_t page,
                   const uint8_t **data)
{
    j->attempt.read += PAGE_BYTES;
    return ws_get_page(ws, block, page, data);
}

/* --- making and ending --- */

struct journal *journal_new(const struct journal_options *options)
{
    struct journal *j = zalloc(sizeof *j);
    j->options = *options;
    j->lent.refs = 1;
    j->state.past.last = j->state.room;
    j->plan.past.last = j->plan.room;
    omitted_copy(&j->omitted_plan, &j->omitted);
    omitted_copy(&j->omitted, &j->omitted_plan);
    ws_init(&j->lab);
    ws_init(&j->then);
    ws_init(&j->names);
    return j;
}

static void record_free(struct record *record)
{
    if (record->plan.touches.list != record->touches.list)
        free(record->plan.touches.list);
    free(record->touches.list);
    free(record->deed);
    free(record);
}

static void forget_all(struct journal *j)
{
    for (uint32_t i = 0; i < j->count; i++)
        record_free(j->records[i]);
    j->count = j->planned_count = j->unapplied = 0;
    known_sets_clear(&j->sets);
}

void journal_free(struct journal *j)
{
    if (!j)
        return;
    forget_all(j);
    ws_free(&j->lab);
    ws_free(&j->then);
    ws_free(&j->names);
    free(j->records);
    free(j->planned);
    free(j->writers[0].places);
    free(j->writers[1].places);
    free((void *)(uintptr_t)j->turn.value.data);
    free(j);
}

/* --- the records, in their order --- */

static uint32_t place_of(const struct journal *j, const struct record *record)
{
    uint32_t low = 0, high = j->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (record_order(j->records[middle], record) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t insert(struct journal *j, struct record *record)
{
    uint32_t at = place_of(j, record);
    j->records = grow(j->records, j->count, &j->room, sizeof *j->records);
    memmove(j->records + at + 1, j->records + at, (j->count - at) * sizeof *j->records);
    j->records[at] = record;
    j->count++;
    return at;
}

static int by_order(const void *a, const void *b)
{
    return record_order(*(struct record *const *)a, *(struct record *const *)b);
}

static void sort(struct journal *j)
{
    if (j->count)
        qsort(j->records, j->count, sizeof *j->records, by_order);
}

/* Removes the records that are gone. Those of a withdrawn plan are near the end. */
static void sweep(struct journal *j, uint32_t gone)
{
    uint32_t kept = j->count;
    while (gone) {
        INVARIANT(kept > 0);
        gone -= j->records[--kept]->plan.gone;
    }
    for (uint32_t i = kept; i < j->count; i++)
        if (j->records[i]->plan.gone)
            record_free(j->records[i]);
        else
            j->records[kept++] = j->records[i];
    j->count = kept;
}

/* --- clocks --- */

#define AHEAD_NS UINT64_C(3600000000000) /* they may differ by so much */

static bool is_far(const struct journal *j, uint64_t when)
{
    return when > stamp_time(j->options.wall_ns(j->options.ctx) + AHEAD_NS);
}

uint64_t journal_when(struct journal *j)
{
    struct hlc clock = {.last.time = is_far(j, j->plan.when) ? 0 : j->plan.when};
    j->plan.when = hlc_next(&clock, j->options.wall_ns(j->options.ctx)).time;
    return j->plan.when;
}

void journal_saw(struct journal *j, uint64_t when)
{
    if (when > j->plan.when && !is_far(j, when))
        j->plan.when = when;
}

/* --- the plan --- */

static void copy_state(struct state *to, const struct state *from)
{
    struct stamp *room = to->past.last;
    to->time = from->time;
    to->commits = from->commits;
    to->next = from->next;
    to->when = from->when;
    to->numbered = from->numbered;
    to->decided = from->decided;
    to->stepping = from->stepping;
    to->discarded = from->discarded;
    to->past = (struct past){from->past.floor, from->past.count, room};
    memcpy(room, from->past.last, from->past.count * sizeof *room);
}

void plan_forget(struct journal *j)
{
    uint32_t fresh = 0;
    bool moved = false;
    for (uint32_t i = 0; i < j->planned_count; i++) {
        struct record *record = j->planned[i];
        if (record->plan.touches.list != record->touches.list)
            free(record->plan.touches.list);
        record->plan.touches = record->touches;
        record->plan.applied = record->applied;
        record->plan.steps = record->steps;
        moved |= record->plan.number != record->number;
        record->plan.number = record->number;
        record->plan.differs = false;
        record->plan.gone = record->plan.fresh;
        fresh += record->plan.fresh;
    }
    j->planned_count = 0;
    sweep(j, fresh);
    if (moved)
        sort(j);
    j->low = j->unapplied ? 0 : j->count;
    j->attempt.read = 0;
    j->attempt.some = false;
    copy_state(&j->plan, &j->state);
    if (j->omitted_differs)
        omitted_copy(&j->omitted_plan, &j->omitted);
    j->omitted_differs = false;
}

/* The workspace has the state that the records are of. */
static enum err is_current(struct journal *j, struct workspace *ws)
{
    struct object_version version;
    enum err err = ws_get(ws, blob_key(BLOB_STATE, 0), &version);
    if (err != OK)
        return err;
    struct cursor c = cursor_over(version.value.data, version.present ? version.value.len : 0);
    get_u8(&c);
    uint64_t commits = get_u64(&c);
    return commits == j->state.commits ? OK : ERR_CONFLICT;
}

enum err plan_begin(struct journal *j, struct workspace *ws)
{
    plan_forget(j);
    return is_current(j, ws);
}

void plan_record(struct journal *j, struct record *record)
{
    if (record->plan.differs)
        return;
    record->plan.differs = true;
    j->planned = grow(j->planned, j->planned_count, &j->planned_room, sizeof *j->planned);
    j->planned[j->planned_count++] = record;
}

struct record *plan_insert(struct journal *j, struct stamp id)
{
    struct record *record = zalloc(sizeof *record);
    record->id = id;
    record->seq = ++j->plan.next;
    record->plan.fresh = true;
    uint32_t at = insert(j, record);
    j->low = at < j->low ? at : j->low;
    plan_record(j, record);
    return record;
}

void plan_end(struct journal *j, struct workspace *ws)
{
    size_t room = STATE_FIX + PAST_BYTES(j->plan.past.count);
    struct cursor c = cursor_over(arena_alloc(&ws->arena, room), room);
    struct bytes value = {c.at, room};
    known_sets_note(&j->sets, ws, j->options.volume);
    j->plan.commits++;
    put_u8(&c, STATE_FORM);
    put_u64(&c, j->plan.commits);
    put_u64(&c, j->plan.time);
    put_u64(&c, j->plan.next);
    put_u64(&c, j->plan.when);
    put_u64(&c, j->plan.numbered);
    put_past(&c, &j->plan.past);
    put_u64(&c, j->plan.decided);
    INVARIANT(!c.bad && cursor_left(&c) == 0);
    ws_put(ws, blob_key(BLOB_STATE, 0), value);
    discarded_store(j, ws);
    omitted_store(j, ws);
}

void journal_committed(struct journal *j)
{
    uint32_t gone = 0;
    if (j->plan.commits == j->state.commits)
        return; /* it was none of the journal's */
    j->attempt.reruns = 0;
    for (uint32_t i = 0; i < j->planned_count; i++) {
        struct record *record = j->planned[i];
        if (record->touches.list != record->plan.touches.list)
            free(record->touches.list);
        j->unapplied += record->plan.fresh;
        j->unapplied += (uint32_t)record->applied - (uint32_t)record->plan.applied;
        record->touches = record->plan.touches;
        record->steps = record->plan.steps;
        record->applied = record->plan.applied;
        record->number = record->plan.number;
        record->plan.differs = record->plan.fresh = false;
        gone += record->plan.gone;
    }
    j->planned_count = 0;
    sweep(j, gone);
    copy_state(&j->state, &j->plan);
    if (j->omitted_differs)
        omitted_copy(&j->omitted, &j->omitted_plan);
    j->omitted_differs = false;
}

/* --- what a start finds --- */

static enum err decode_state(struct bytes value, struct arena *arena, struct state *state)
{
    struct cursor c = cursor_over(value.data, value.len);
    uint8_t form = get_u8(&c);
    state->commits = get_u64(&c);
    state->time = get_u64(&c);
    state->next = get_u64(&c);
    state->when = get_u64(&c);
    state->numbered = get_u64(&c);
    struct past past = get_past(&c, arena);
    state->decided = cursor_left(&c) ? get_u64(&c) : 0; /* once there were no decisions */
    if (c.bad || form != STATE_FORM)
        return ERR_CORRUPT;
    state->past.floor = past.floor;
    state->past.count = past.count;
    memcpy(state->room, past.last, past.count * sizeof *past.last);
    return OK;
}

static enum err load_state(struct journal *j, struct workspace *ws)
{
    struct object_version version;
    enum err err = ws_get(ws, blob_key(BLOB_STATE, 0), &version);
    if (err != OK || !version.present)
        return err;
    return decode_state(version.value, &ws->arena, &j->state);
}

bool journal_stored_clock(struct store *store, struct arena *arena, struct past *out)
{
    struct object_version version;
    struct state *state = ARENA_NEW(arena, struct state);
    if (store_get(store, blob_key(BLOB_STATE, 0), STAMP_MAX, &version) != OK || !version.present ||
        decode_state(version.value, arena, state) != OK)
        return false;
    *out = (struct past){state->past.floor, state->past.count, state->room};
    return true;
}

/* By which decision it has its final place. */
static enum err load_number(struct journal *j, struct workspace *ws, uint64_t seq, uint64_t *out)
{
    struct object_version version;
    enum err err = j->options.commits ? ws_get(ws, blob_key(BLOB_NUMBER, seq), &version) : OK;
    if (err != OK || !j->options.commits || !version.present)
        return err;
    struct cursor c = cursor_over(version.value.data, version.value.len);
    *out = get_u64(&c);
    return c.bad || !*out ? ERR_CORRUPT : OK;
}

static enum err load_steps(struct workspace *ws, uint64_t seq, struct steps *out)
{
    struct object_version version;
    enum err err = ws_get(ws, blob_key(BLOB_STEPS, seq), &version);
    if (err != OK || !version.present)
        return err;
    struct cursor c = cursor_over(version.value.data, version.value.len);
    out->first = get_u64(&c);
    out->count = get_u64(&c);
    return c.bad ? ERR_CORRUPT : OK;
}

/* Not what it writes, nor what that has replaced: all of them together may be more than memory. */
static enum err load_update(struct journal *j, struct workspace *ws, uint64_t seq)
{
    struct object_version version;
    struct stamp id;
    struct blob blob, whole, undo = {0};
    struct steps steps = {0};
    uint64_t number = 0;
    struct object_key key = blob_key(BLOB_UNDO, seq);
    enum err err = blob_peek(j, ws, blob_key(BLOB_UPDATE, seq), UPDATE_ID_BYTES, &blob);
    if (err == OK)
        err = blob_peek(j, ws, blob_key(BLOB_UPDATE, seq), 0, &whole);
    if (err == OK)
        err = ws_get(ws, key, &version);
    if (err == OK && version.present)
        err = blob_peek(j, ws, key, 0, &undo);
    if (err == OK)
        err = load_number(j, ws, seq, &number);
    if (err == OK)
        err = load_steps(ws, seq, &steps);
    if (err != OK)
        return err;
    if (update_id(blob.body, &id) != OK)
        return ERR_CORRUPT;
    struct record *record = zalloc(sizeof *record);
    record->seq = seq;
    record->id = id;
    record->update_bytes = whole.body.len;
    record->undo_bytes = undo.body.len;
    record->number = record->plan.number = number;
    record->steps = record->plan.steps = steps;
    record->applied = record->plan.applied = version.present;
    if (record->applied && undo.head.len) {
        record->touches.count = (uint32_t)(undo.head.len / sizeof *record->touches.list);
        record->touches.list = zarray(record->touches.count, sizeof *record->touches.list);
        memcpy(record->touches.list, undo.head.data, undo.head.len);
    }
    record->plan.touches = record->touches;
    j->unapplied += !record->applied;
    insert(j, record);
    return j->options.judges ? verdict_load(j, ws, record) : OK;
}

static enum err load_updates(struct journal *j, struct workspace *ws)
{
    struct object_key key = blob_key(BLOB_UPDATE, 0);
    struct ws_range range = {key.kind, key.ino, 0, UINT64_MAX, LOAD_MOST};
    enum err missing = OK;
    for (bool more = true; more;) {
        struct ws_scan scan;
        enum err err = ws_scan(ws, &range, &scan);
        for (uint32_t i = 0; err == OK && i < scan.count; i++) {
            err = load_update(j, ws, scan.found[i].key.sub);
            missing = err == ERR_NEED ? err : missing;
            err = err == ERR_NEED ? OK : err;
        }
        if (err != OK)
            return err;
        more = scan.more;
        if (scan.count)
            range.from = scan.found[scan.count - 1].key.sub + 1;
    }
    return missing;
}

/* Its node's number, and one by chance that no other life of it has had, as far as is known. */
static uint32_t new_author(const struct journal *j)
{
    for (;;) {
        uint32_t author =
            j->options.node << 16 | (uint32_t)(j->options.random(j->options.ctx) % 0xffff + 1);
        bool known = false;
        for (uint32_t i = 0; i < j->state.past.count; i++)
            known |= j->state.past.last[i].node == author;
        if (MUTANT(lazy_same_author))
            return j->options.node << 16 | 1;
        if (!known)
            return author;
    }
}

static void begin_author(struct journal *j)
{
    j->author = new_author(j);
    j->loaded = true;
    plan_forget(j);
}

enum err journal_load(struct journal *j, struct workspace *ws)
{
    forget_all(j);
    enum err err = load_state(j, ws);
    if (err == OK)
        err = discarded_load(j, ws);
    if (err == OK)
        err = omitted_load(j, ws);
    if (err == OK)
        err = load_updates(j, ws);
    if (err == OK)
        begin_author(j);
    return err;
}

void journal_load_nothing(struct journal *j)
{
    INVARIANT(!j->loaded && !j->count);
    begin_author(j);
}

/* --- from others --- */

/* A transaction: as it is one, with the time of its changes. */
static enum err take_bundle(struct workspace *ws, const struct update *update,
                            struct apart_change *out)
{
    struct bundle bundle;
    enum err err = bundle_decode(update->change, &ws->arena, &bundle);
    out->when = bundle.when;
    return err == OK && bundle.when.node == update->id.node ? OK : ERR_INVAL;
}

/* LZ2. Sets *missing if the pages that it overwrites have yet to be read. */
static enum err take_one(struct journal *j, struct workspace *ws, struct bytes bytes, bool *missing)
{
    struct apart_change change = {.when.time = 0};
    struct update update;
    struct blob blob = {.body = bytes};
    if (update_unpack(bytes, &ws->arena, &update) != OK)
        return ERR_INVAL;
    bool several = j->options.judges && bundle_is(update.change);
    if (several && take_bundle(ws, &update, &change) != OK)
        return ERR_INVAL;
    if ((!update_only_orders(&update) && !several &&
         (ruled_decode(update.change, &ws->arena, &change) != OK ||
          change.when.node != update.id.node)))
        return ERR_INVAL;
    bool decision = update.id.node == DECISION_AUTHOR;
    if (j->most && update.id.time >= j->most && !decision)
        return OK;
    if (past_has(&j->plan.past, update.id) && !MUTANT(lazy_taken_twice))
        return OK;
    bool forgotten = update.past.floor > j->plan.time; /* some that everybody else has had */
    if ((forgotten || !past_covers(&j->plan.past, &update.past)) && !MUTANT(lazy_without_causes)) {
        MARK(lazy_cause_missing);
        return OK;
    }
    bool rival =
        decision && !past_has(&update.past, (struct stamp){j->plan.decided, update.id.node});
    if (rival || !discarded_admits(j, &update) ||
        !omitted_admits(j, &update, &change.op, &ws->arena)) {
        j->status.refused++;
        j->status.rivals += rival;
        return OK;
    }
    j->parted |= !past_covers(&update.past, &j->plan.past);
    if (!past_add(&j->plan.past, update.id) ||
        omitted_absorb(j, &update, &change.op, &ws->arena) != OK)
        return ERR_LIMIT;
    if (j->plan.time < update.id.time)
        j->plan.time = update.id.time;
    if (decision)
        j->plan.decided = update.id.time;
    broken_locks_check(j, &update, &change);
    struct record *record = plan_insert(j, update.id);
    blob_put(ws, blob_key(BLOB_UPDATE, record->seq), &blob);
    record->plan.body = bytes;
    record->update_bytes = bytes.len;
    j->plan.stepping.seq = 0; /* it may come before that one */
    j->status.taken++;
    journal_saw(j, change.when.time);
    *missing |= !j->defers && undo_want_change(ws, &change);
    return j->options.judges ? verdict_note(j, ws, record, &update) : OK;
}

struct backlog *journal_backlog(struct journal *j)
{
    return &j->backlog;
}

void journal_defer(struct journal *j, bool defers)
{
    j->defers = defers;
}

/* Whoever waits for an object begins the commit anew. So that this does not take quadratic time and
 * memory, what is done so far is committed after some attempts. */
static enum err take_effect(struct journal *j, struct workspace *ws, bool *all)
{
    bool whole = true, more = false;
    enum err err = undo_stray_steps(j, ws, &whole);
    if (err == OK && whole)
        err = commit_decided(j, ws, &more);
    if (err == OK && whole && !more && j->options.judges && j->parted && !j->plan.stepping.seq)
        err = verdict_find(j, ws, &more);
    if (err != OK || !whole || more || (!j->planned_count && !j->unapplied))
        return err;
    j->attempt.some = false;
    err = settle(j, ws, all);
    if (err != ERR_NEED || ++j->attempt.reruns < RERUNS_MOST || !j->attempt.some)
        return err;
    ws_rollback(ws, j->attempt.mark);
    ws_clear_needs(ws);
    return OK;
}

static enum err take(struct journal *j, struct workspace *ws, struct bytes bytes,
                     struct fs_result *result)
{
    struct updates updates = {0};
    bool all = false, missing = false;
    *result = (struct fs_result){0};
    enum err err = plan_begin(j, ws);
    j->parted = j->unapplied > 0;
    if (err == OK && bytes.len && updates_unpack(bytes, &ws->arena, &updates) != OK)
        err = ERR_INVAL;
    uint32_t taken = 0; /* the others with the next commit */
    while (err == OK && taken < updates.count && ws->bytes < j->options.most_bytes)
        err = take_one(j, ws, updates.list[taken++], &missing);
    if (err == OK && missing)
        return ERR_NEED;
    bool later = j->defers || taken < updates.count;
    if (err == OK && !later)
        err = take_effect(j, ws, &all);
    if (err != OK || (!j->planned_count && (j->defers || !j->unapplied)))
        return err;
    result->again = (!all && !j->defers) || taken < updates.count;
    plan_end(j, ws);
    return OK;
}

enum err journal_take(struct journal *j, struct workspace *ws, struct bytes updates,
                      struct fs_result *result)
{
    uint64_t mark = ws_mark(ws);
    enum err err = take(j, ws, updates, result);
    if (err != OK)
        ws_rollback(ws, mark);
    return err;
}

/* --- looking at it --- */

const struct past *journal_past(const struct journal *j)
{
    return &j->state.past;
}

uint64_t journal_time(const struct journal *j)
{
    return j->state.time;
}

uint64_t journal_numbered(const struct journal *j)
{
    return j->state.numbered;
}

bool journal_at(const struct journal *j, uint32_t place, struct journal_place *out)
{
    if (place >= j->count)
        return false;
    *out = (struct journal_place){j->records[place]->id, j->records[place]->number};
    return true;
}

uint32_t journal_tentative(const struct journal *j)
{
    uint32_t at = j->count;
    while (at > 0 && !j->records[at - 1]->number)
        at--;
    return j->count - at;
}

bool journal_is_settled(const struct journal *j)
{
    return !j->unapplied;
}

bool journal_will_settle(const struct journal *j)
{
    for (uint32_t i = 0; i < j->planned_count; i++)
        if (!j->planned[i]->plan.applied)
            return false;
    return true;
}

void journal_withdraw(struct journal *j)
{
    plan_forget(j);
}

bool journal_touches(const struct journal *j, uint64_t ino)
{
    struct object_key key = key_inode(ino);
    for (uint32_t i = 0; i < j->count; i++)
        if (touches_writes(&j->records[i]->touches, &key))
            return true;
    return false;
}

void journal_status(const struct journal *j, struct journal_status *out)
{
    *out = j->status;
    out->updates = j->count;
}

uint64_t journal_bytes(const struct journal *j)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < j->count; i++)
        bytes += RECORD_BYTES + j->records[i]->update_bytes + j->records[i]->undo_bytes;
    return bytes;
}

void journal_check(const struct journal *j)
{
    uint32_t unapplied = 0;
    for (uint32_t i = 0; i < j->count; i++) {
        const struct record *record = j->records[i];
        if (record->plan.fresh)
            continue;
        unapplied += !record->applied;
        INVARIANT(i == 0 || record_order(j->records[i - 1], record) < 0);
        INVARIANT(past_has(&j->state.past, record->id) && record->id.time <= j->state.time);
    }
    INVARIANT(unapplied == j->unapplied);
}
