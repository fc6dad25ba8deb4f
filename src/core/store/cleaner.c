/* SPDX-License-Identifier: MIT
 *
 * cleaner.c: giving back the space of what is overwritten and deleted (Rosenblum & Ousterhout 1992,
 * section 3).
 *
 * A segment is chosen by the share of it that cleaning gives back. A job reads its records; the
 * loop moves what is live to the head (move.c); then the segment is doomed, and its file goes once
 * a checkpoint that began after that is durable. When the cleaner has nothing to do it rests until
 * a commit or a checkpoint wakes it.
 *
 * Law
 *   G1  Only sealed segments that no replay needs are cleaned: all of them lie before the last
 *       checkpoint's place. So the one in which the log ends stays, also when it is sealed, as
 *       after a start: no checkpoint gets past it before something is written.
 *   G2  A segment in which something cannot be read is marked damaged and kept, unless it is known
 *       that nothing refers to what cannot be read (damage.c, D3).
 *   G3  Unless space is short or it was asked for, the cleaner works only while nobody commits.
 *       On a full disk it gives back all that is worth it, what costs least first: space.c, Q2.
 *   G4  Segments of many deletions come last, in order: by then the older bytes that the deletions
 *       hide are gone, files and all, and most deletions need not be kept (move.c, V2).
 *   G5  What replicas may still want of the log is left alone (tail.c, B3).
 *   G6  A guard is cleaned when nothing older is left, nor can come back with a power cut: after
 *       what it hides (apply.c, A5). When the space of guards is wanted and nothing else is to be
 *       had, older segments are cleaned in order, however little they give back themselves.
 *   G7  Versions that are kept for a time go soon after it, also when commits never pause.
 *   G8  So do segments in which nothing is left: they cost no more than a checkpoint.
 *   G9  A cleaning that was asked for begins when deduplication has ended, and frees its pages too.
 *   G10 While a segment that is mostly dead has many deletions, such segments go oldest first, and
 *       that one after the files of the older ones. G4 would never reach it under steady churn, and
 *       the deletions of the others would be moved (V2), so that the index grew without end.
 *   G11 While files are read, cleaning that is not urgent takes a tenth of the loop's time. So
 *       does a sweep.
 *   G12 Cleaning that can wait for a pause also lets hot segments age (heat.h).
 *   G13 With free space, it defragments the blocks of a cold segment, or of any on request.
 *   G14 Files are removed in batches, and each is durable before the next begins. A deletion is
 *       forgotten once the segments that it hides have left the table (move.c, V2). If a power cut
 *       brought back their files but not the deletion's, a rebuild would find the old data.
 *       For the same reason, a removal that fails stops the store.
 */
#include "core/store/cleaner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/store/heat.h"
#include "core/store/space.h"
#include "core/store/tail.h"
#include "core/store/versions.h"

#define STEP_BYTES  (1u << 20)
#define IDLE_NS     UINT64_C(200000000)
#define PAUSE_NS    UINT64_C(5000000)
#define TURN_NS     UINT64_C(20000000)   /* others want the loop, too */
#define LATE_NS     UINT64_C(100000000)  /* between two steps of a sweep beside commits */
#define SWEEP_STEP  1000u                /* objects, or older versions, between two turns */
#define SWEEP_MOST  250u                 /* and versions that are forgotten, of one of them */
#define FREED_NS    UINT64_C(1000000000) /* what was deleted is given back within that time */
#define DOOMED_MOST 8u                   /* files that wait for a checkpoint on a full disk */
#define WORTH       8u   /* part of a segment, on a full disk: the head has room for it */
#define TOMBS_MANY  256u /* deletions in a segment that are worth a checkpoint */
#define SWEEP_NS    UINT64_C(30000000000) /* between two sweeps, at least */
#define EMPTY_NS    UINT64_C(15000000000) /* between two looks for empty segments beside commits */
#define AGEING_NS   UINT64_C(15000000000) /* G12: at most, as others may fill the disk meanwhile */
#define SWEEP_PART  16u /* or so much of the time for which versions are kept: each looks at all */
#define YIELD_FOR   9u  /* G11: times as long as a step took */

static void timer_fire(struct env_timer *timer)
{
    cleaner_kick(OWNER(timer, struct store, clean_timer));
}

void cleaner_init(struct store *store)
{
    store->cleaner = zalloc(sizeof *store->cleaner);
    store->cleaner->store = store;
    store->clean_timer.fire = timer_fire;
}

static void free_records(struct cleaner *cleaner)
{
    for (uint32_t i = 0; i < cleaner->count; i++)
        free(cleaner->records[i].bytes);
    cleaner->count = cleaner->next = cleaner->planned = 0;
}

void cleaner_free(struct store *store)
{
    store->env->ops->timer_stop(store->env, &store->clean_timer);
    free_records(store->cleaner);
    reader_free(&store->cleaner->reader);
    defragment_free(&store->cleaner->defragment);
    free(store->cleaner);
}

bool cleaner_busy(const struct store *store)
{
    return store->cleaner->busy || store->cleaner->removals > 0;
}

/* --- removing files (S3) --- */

struct removal {
    struct env_job job;
    struct store *store;
    struct loose loose;
    enum err err;
    uint32_t count;
    uint32_t numbers[]; /* of the segments */
};

static void removal_drop(struct loose *loose)
{
    free((char *)loose - offsetof(struct removal, loose));
}

static void removal_run(struct env_job *job)
{
    struct removal *removal = (struct removal *)job;
    const struct store *store = removal->store;
    char path[STORE_PATH_MAX + 8];
    for (uint32_t i = 0; i < removal->count; i++) {
        segment_path(store->path, removal->numbers[i], path, sizeof path);
        const enum err err = store->env->ops->file_remove(store->env, path);
        if (err && err != ERR_NOENT)
            removal->err = err;
    }
    snprintf(path, sizeof path, "%s/seg", store->path);
    if (!removal->err)
        removal->err = store->env->ops->dir_sync(store->env, path);
}

static void removal_done(struct env_job *job)
{
    struct store *store = ((struct removal *)job)->store;
    const enum err err = ((struct removal *)job)->err;
    if (err)
        store_fail(store, err, "removing a segment file");
    loose_remove(&((struct removal *)job)->loose);
    free(job);
    INVARIANT(store->cleaner->removals == 1); /* G14 */
    store->cleaner->removals--;
    cleaner_segments_done(store);
    store->checkpoint.blocked = false; /* checkpoint.c, C4 */
    if (space_is_full(store))
        space_retry(store, RETRY_FREED);
    cleaner_kick(store); /* a guard (G6) or a request may wait for it */
    store_settle(store);
}

static bool awaits_checkpoint(const struct store *store, const struct segment *s)
{
    return s->state == SEGMENT_DOOMED && s->doomed_at > store->checkpoint.done_number;
}

/* It has room for all doomed segments. */
static struct removal *removal_new(struct store *store)
{
    struct removal *removal =
        zalloc(sizeof *removal + store->segments.doomed_count * sizeof *removal->numbers);
    removal->job.run = removal_run;
    removal->job.done = removal_done;
    removal->store = store;
    loose_add(store, &removal->loose, removal_drop);
    return removal;
}

void cleaner_segments_done(struct store *store)
{
    struct removal *removal = NULL;
    struct segment *s, *next;
    if (TAILQ_EMPTY(&store->segments.doomed) || store->cleaner->removals || store->failed)
        return; /* G14 */
    TAILQ_FOREACH_SAFE(s, &store->segments.doomed, of_doomed, next)
    {
        if (awaits_checkpoint(store, s) || s->readers || s->unsynced)
            continue;
        removal = removal ? removal : removal_new(store);
        removal->numbers[removal->count++] = s->number;
        segments_remove(&store->segments, s, store->env);
    }
    if (!removal)
        return;
    store->cleaner->removals++;
    store->counters.segments_cleaned += removal->count;
    store->env->ops->submit(store->env, &removal->job);
}

static void doom(struct store *store, struct segment *segment)
{
    segments_advance(&store->segments, segment, SEGMENT_DOOMED);
    if (segment->discard && store->damage.discards == 1)
        discard_end(store, OK);
    else
        store->damage.discards -= segment->discard;
    segment->discard = false;
    segment->doomed_at = store->checkpoint.number + 1;
    store->cleaner->untidy = true;
    store->cleaner->declined = 0;
    checkpoint_segment_gone(store, segment->number);
    if (MUTANT(cleaner_removes_early)) {
        segment->doomed_at = store->checkpoint.done_number;
        cleaner_segments_done(store);
    }
}

/* --- which, and when --- */

/* G1 */
static bool ends_log(const struct store *store, const struct segment *s)
{
    return s->number == store->log.appended.segment;
}

static bool cleanable(const struct store *store, const struct segment *s)
{
    return segment_is_worth_cleaning(s) && !ends_log(store, s);
}

/* A deletion takes some 40 bytes; a quarter of the segment is many. */
static bool mostly_tombs(const struct segment *s)
{
    return (uint64_t)s->tombs * 160 > s->bytes;
}

/* What is dead, but held (G5). */
static uint64_t held_bytes(const struct store *store)
{
    uint64_t bytes = 0;
    uint32_t held = tail_held_from(store);
    for (uint32_t i = store->segments.count; i > 0; i--) {
        const struct segment *s = store->segments.items[i - 1];
        if (s->number < held)
            break;
        if (s->state == SEGMENT_HEAD || s->state == SEGMENT_SEALED)
            bytes += segment_reclaimable(s);
    }
    return bytes;
}

static uint64_t dead_bytes(const struct store *store)
{
    return segments_reclaimable(&store->segments) - held_bytes(store);
}

static uint64_t excess(const struct store *store)
{
    uint64_t dead = dead_bytes(store);
    uint64_t allowed = store->segments.live / 100 * store->limits.clean_percent;
    return dead > allowed ? dead - allowed : 0;
}

/* G6 */
static bool hides(const struct store *store, const struct segment *s)
{
    return s->guard && (segments_from(&store->segments, 0) != s || store->cleaner->removals > 0);
}

/* The oldest segment that can be cleaned, so that the guard behind it can be, in the end. */
static struct segment *before_guard(const struct store *store, const struct segment *guard)
{
    for (uint32_t i = 0; guard && i < store->segments.count; i++) {
        struct segment *s = store->segments.items[i];
        if (s->number >= guard->number)
            break;
        if (s->state != SEGMENT_SEALED || s->damaged || hides(store, s))
            continue;
        MARK(cleaner_before_guard);
        return s;
    }
    return NULL;
}

/* G10. NULL: the order does not matter. */
static struct segment *oldest_mostly_dead(const struct store *store)
{
    struct segment *oldest = NULL;
    uint32_t held = tail_held_from(store);
    for (uint32_t i = 0; i < store->segments.count; i++) {
        struct segment *s = store->segments.items[i];
        if (s->number >= held || s->number >= store->checkpoint_place.segment) /* G5, G1 */
            break;
        if (!cleanable(store, s) || hides(store, s) || segment_reclaimable(s) * 2 < s->bytes)
            continue;
        oldest = oldest ? oldest : s;
        if (s->tombs >= TOMBS_MANY)
            return oldest;
    }
    return NULL;
}

/* Would a checkpoint remove the file of a segment before this one? */
static bool follows_doomed(const struct store *store, const struct segment *segment)
{
    INVARIANT(segments_find(&store->segments, segment->number) == segment);
    const struct segment *s;
    TAILQ_FOREACH(s, &store->segments.doomed, of_doomed)
    {
        if (s->number < segment->number && awaits_checkpoint(store, s))
            return true;
    }
    return false;
}

/* G12: the segments that a choice has passed over. */
struct ageing {
    uint64_t patience, now;
    uint64_t dead, until_ns; /* in them; when the first is old enough */
};

static bool lets_age(struct ageing *ageing, const struct segment *s)
{
    const uint64_t until = heat_waits_until(s, ageing->patience);
    if (until <= ageing->now)
        return false;
    ageing->dead += segment_reclaimable(s);
    ageing->until_ns = until < ageing->until_ns ? until : ageing->until_ns;
    return true;
}

/* The segment that gives back the greatest share; `later`: a checkpoint would let more be cleaned
 * or removed. */
static struct segment *choose(const struct store *store, struct ageing *ageing, bool *later)
{
    struct segment *best = NULL, *tombs = NULL, *guard = NULL;
    uint32_t held = tail_held_from(store);
    uint64_t behind = 0; /* what a checkpoint would let be given back */
    struct segment *oldest =
        space_is_full(store) || store->frozen ? NULL : oldest_mostly_dead(store);
    *later = oldest && oldest->tombs >= TOMBS_MANY && follows_doomed(store, oldest);
    if (oldest)
        return *later ? NULL : oldest;
    for (uint32_t i = 0; i < store->segments.count; i++) {
        struct segment *s = store->segments.items[i];
        if (awaits_checkpoint(store, s))
            *later = true;
        if (!cleanable(store, s) || s->number >= held || lets_age(ageing, s)) /* G5, G12 */
            continue;
        if (s->number >= store->checkpoint_place.segment || store->frozen) { /* G1 */
            *later = true;
            behind += segment_reclaimable(s);
            continue;
        }
        if (hides(store, s)) {
            guard = guard ? guard : s;
            continue;
        }
        if (mostly_tombs(s)) {
            tombs = tombs ? tombs : s;
            continue;
        }
        if (s->live == 0)
            return s;
        if (!best || segment_reclaimable(s) * best->bytes > segment_reclaimable(best) * s->bytes)
            best = s;
    }
    /* Moving much for little costs more than a checkpoint. */
    if (best && space_is_full(store) && behind >= store->log.segment_size &&
        segment_reclaimable(best) * 2 < best->bytes)
        return NULL;
    if (!best && !*later && tombs)
        MARK(cleaner_deletions_last);
    if (best || *later)
        return best;
    return tombs || excess(store) <= ageing->dead ? tombs : before_guard(store, guard); /* G4, G6 */
}

/* Likewise, of those that are to go because something in them is damaged: also what is kept of the
 * log for other replicas (G5), which is of no use for them. Before a guard all that is older goes
 * (G6). */
static struct segment *choose_discard(const struct store *store, bool *later)
{
    struct segment *guard = NULL;
    for (uint32_t i = 0; i < store->segments.count; i++) {
        struct segment *s = store->segments.items[i];
        if (!s->discard || s->damaged || s->state != SEGMENT_SEALED || ends_log(store, s) ||
            tail_stands(store, s->number))
            continue;
        if (hides(store, s))
            guard = guard ? guard : s;
        else if (s->number < store->checkpoint_place.segment && !store->frozen) /* G1 */
            return s;
        else
            *later = true;
    }
    if (!guard || *later)
        return NULL;
    struct segment *older = before_guard(store, guard);
    bool can = older && older->number < store->checkpoint_place.segment && !store->frozen;
    *later = older ? !can : store->segments.doomed_count || store->cleaner->removals;
    return can ? older : NULL;
}

/* --- when the disk is full: space.c, Q2 --- */

uint64_t cleaner_returned(const struct store *store)
{
    const struct segments *table = &store->segments;
    const uint32_t held = tail_held_from(store), last = store->log.appended.segment;
    const uint32_t spared = held < last ? held : last; /* G5, G1 */
    uint64_t bytes = table->yield + (uint64_t)table->doomed_count * store->log.segment_size;
    for (uint32_t i = table->count; i > 0 && table->items[i - 1]->number >= spared; i--)
        bytes -= table->items[i - 1]->yield;
    return bytes;
}

bool cleaner_returns(const struct store *store)
{
    uint64_t now = store->env->ops->mono_ns(store->env);
    INVARIANT(!store->checkpoint.blocked || store->frozen);
    if (store->cleaner->stop)
        return false;
    if (store->cleaner->removals > 0)
        return true;
    if (store->checkpoint.blocked)
        return false; /* space.c, Q4 */
    return (store->freed_ns && now < store->freed_ns + FREED_NS) ||
           cleaner_returned(store) >= store->cleaner->declined + store->log.segment_size / WORTH;
}

/* Files that only wait for a checkpoint make room for others: before the cleaner has used up what
 * it moves to. */
static bool give_back_first(const struct store *store)
{
    uint32_t waiting = 0;
    const struct segment *s = space_is_full(store) ? TAILQ_FIRST(&store->segments.doomed) : NULL;
    for (; s; s = TAILQ_NEXT(s, of_doomed))
        waiting += awaits_checkpoint(store, s);
    return waiting >= DOOMED_MOST || (waiting && spare_count(store) < 2);
}

/* G12: for how long another look at the segments would be in vain. */
static uint64_t ageing_left(const struct store *store)
{
    const struct cleaner *cleaner = store->cleaner;
    if (!cleaner->ageing.until_ns || dead_bytes(store) > cleaner->ageing.dead)
        return 0;
    const uint64_t now = store->env->ops->mono_ns(store->env);
    return now < cleaner->ageing.until_ns ? cleaner->ageing.until_ns - now : 0;
}

enum need { REST, WHEN_IDLE, AT_ONCE };

static enum need need(const struct store *store)
{
    uint64_t over = excess(store), segment = store->limits.segment_bytes;
    if (store->clean_waiting || store->damage.discards)
        return AT_ONCE;
    if (space_is_full(store) && cleaner_returned(store) >= store->log.segment_size / WORTH)
        return AT_ONCE;
    if (over == 0)
        return store->segments.doomed_count ? WHEN_IDLE : REST;
    if (space_is_short(store) || over > store->segments.live / 2 + 32 * segment)
        return AT_ONCE;
    if (store->segments.doomed_count)
        return WHEN_IDLE;
    return over > segment && !ageing_left(store) ? WHEN_IDLE : REST;
}

static struct segment *choose_victim(struct store *store, enum need how, bool *later)
{
    if (store->damage.discards)
        return choose_discard(store, later);
    const uint64_t now = store->env->ops->mono_ns(store->env);
    struct ageing ageing = {.now = now, .until_ns = now + AGEING_NS};
    space_look_again(store);
    ageing.patience = how == AT_ONCE ? 0 : heat_patience(store);
    struct segment *victim = choose(store, &ageing, later);
    const bool gives_up = how == AT_ONCE && !victim && !*later && !store->segments.doomed_count &&
                          !store->cleaner->removals;
    store->cleaner->declined = gives_up ? cleaner_returned(store) : 0;
    store->cleaner->ageing.until_ns = !victim && !*later && ageing.dead ? ageing.until_ns : 0;
    store->cleaner->ageing.dead = dead_bytes(store) + store->limits.segment_bytes / WORTH;
    return victim;
}

static void finish_request(struct store *store, enum err err)
{
    while (store->clean_waiting) {
        struct store_sync *sync = store->clean_waiting;
        store->clean_waiting = sync->next;
        sync->done(sync, err);
    }
}

/* --- one segment --- */

static void clean_run(struct env_job *job)
{
    struct cleaner *cleaner = (struct cleaner *)job;
    uint64_t bytes = 0;
    cleaner->err = OK;
    while (cleaner->count < CLEAN_RECORDS && bytes < STEP_BYTES && !cleaner->err) {
        struct reader_record record;
        cleaner->err = reader_next(&cleaner->reader, &record);
        if (cleaner->err)
            break;
        uint64_t len = frame_record_len(&record.frame);
        struct clean_record *copy = &cleaner->records[cleaner->count++];
        copy->frame = record.frame;
        copy->offset = record.offset;
        copy->bytes = allocated(malloc(len));
        memcpy(copy->bytes, record.bytes, len);
        bytes += len;
    }
    cleaner->end = cleaner->err == ERR_NOENT && cleaner->reader.at >= cleaner->reader.end;
    if (cleaner->end)
        cleaner->err = OK;
    else if (cleaner->err == ERR_NOENT)
        cleaner->err = ERR_DAMAGED_RECORD;
}

static void end_victim(struct cleaner *cleaner, bool damaged)
{
    struct store *store = cleaner->store;
    struct segment *victim = cleaner->victim;
    free_records(cleaner);
    reader_free(&cleaner->reader);
    defragment_free(&cleaner->defragment);
    victim->readers--;
    cleaner->victim = NULL;
    cleaner->end = false;
    if (damaged) { /* G2 */
        MARK(cleaner_gave_up);
        segments_set_damaged(&store->segments, victim, true);
        if (victim->discard)
            discard_end(store, ERR_CORRUPT);
        store_note_problem(store, "the cleaner cannot read a record; the segment is kept",
                           (struct place){victim->number, (uint32_t)cleaner->reader.at});
    } else if (store->damage.discards ? !tail_stands(store, victim->number)
                                      : victim->number < tail_held_from(store)) {
        doom(store, victim);
    } else {
        MARK(cleaner_held); /* a tail was opened meanwhile: the rest of it another time */
    }
}

/* G13. True: the next record has blocks to be defragmented first. */
static bool defragments(struct cleaner *cleaner)
{
    struct store *store = cleaner->store;
    const struct clean_record *record = &cleaner->records[cleaner->next];
    if (cleaner->planned > cleaner->next)
        return defragment_has_work(&cleaner->defragment);
    cleaner->planned = cleaner->next + 1;
    if (!record->frame.payload_len || store->damage.discards || !heat_has_room(store))
        return false;
    if (!store->clean_waiting &&
        (need(store) == AT_ONCE ||
         !heat_is_cold(cleaner->victim, store->env->ops->mono_ns(store->env))))
        return false;
    const struct record_in in = {
        record->frame, record->bytes + FRAME_SIZE, {cleaner->victim->number, record->offset}};
    defragment_plan(&cleaner->defragment, store, &in);
    return defragment_has_work(&cleaner->defragment);
}

/* Moves what was read. False when it has to wait, or has taken long. */
static bool work_through(struct cleaner *cleaner)
{
    struct store *store = cleaner->store;
    uint64_t until = store->env->ops->mono_ns(store->env) + TURN_NS;
    while (cleaner->next < cleaner->count) {
        if (!store_has_room(store) || store->env->ops->mono_ns(store->env) > until ||
            cleaner->defragment.phase == DEFRAGMENT_READING || store->failed)
            return false;
        if (defragments(cleaner)) {
            defragment_step(&cleaner->defragment);
            continue;
        }
        enum err err = move_record(cleaner, &cleaner->records[cleaner->next]);
        if (err == ERR_AGAIN || err == ERR_NOSPC)
            return false;
        if (err) {
            end_victim(cleaner, true);
            return true;
        }
        cleaner->next++;
    }
    checkpoint_kick(store); /* deletions that are forgotten grow the overlay, too */
    free_records(cleaner);
    /* What cannot be read may be a deletion, which is not counted as live: G2. */
    if (cleaner->end)
        end_victim(cleaner, cleaner->err || cleaner->victim->live != 0);
    return true;
}

/* The reader stands at damage that is given up: it goes on behind it. */
static bool skip_damage(struct cleaner *cleaner)
{
    struct place at = {cleaner->victim->number, (uint32_t)cleaner->reader.at};
    const struct damage_range *range = damage_at(&cleaner->store->damage, at);
    if (!cleaner->victim->discard || !range || range->referred || !range->unreadable ||
        range->from != at.offset)
        return false;
    cleaner->reader.at = range->end;
    return true;
}

static void clean_done(struct env_job *job)
{
    struct cleaner *cleaner = (struct cleaner *)job;
    struct store *store = cleaner->store;
    cleaner->busy = false;
    if (cleaner->err && skip_damage(cleaner))
        cleaner->err = OK;
    else if (cleaner->err && cleaner->count == 0)
        end_victim(cleaner, true);
    else if (cleaner->err)
        cleaner->end = true; /* the good records first */
    cleaner_kick(store);
    store_settle(store);
}

static void read_more(struct cleaner *cleaner)
{
    cleaner->job.run = clean_run;
    cleaner->job.done = clean_done;
    cleaner->busy = true;
    cleaner->store->env->ops->submit(cleaner->store->env, &cleaner->job);
}

static void start_victim(struct cleaner *cleaner, struct segment *victim)
{
    struct store *store = cleaner->store;
    if (victim->live == 0 && victim->tombs == 0) {
        MARK(cleaner_empty_segment);
        doom(store, victim);
        return;
    }
    if (segment_open(store, victim)) {
        segments_set_damaged(&store->segments, victim, true);
        return;
    }
    victim->readers++;
    cleaner->victim = victim;
    cleaner->end = false;
    reader_init(&cleaner->reader, store, victim->number, victim->file, victim->bytes);
}

/* --- versions that are no longer kept --- */

/* When the next sweep would find something that has become too old; 0: now. */
static uint64_t sweep_in(const struct store *store)
{
    uint64_t now = store->env->ops->mono_ns(store->env);
    return now < store->cleaner->sweep_ns ? store->cleaner->sweep_ns - now : 0;
}

/* From where on versions may be too old: what was there at the beginning of the time that is kept
 * is not. */
static struct stamp sweep_from(const struct store *store)
{
    uint64_t now = env_expiry_ns(store->env), keep = store->policy.keep_ns;
    return keep && now > keep ? (struct stamp){stamp_time(now - keep), UINT32_MAX} : STAMP_MAX;
}

/* False: there may be more to forget of the object. *looked counts the versions that were met. */
static bool sweep_object(struct store *store, const struct object_key *key, uint32_t *looked)
{
    struct version version, older;
    uint32_t forgotten = 0;
    enum err err = lookup(store, key, sweep_from(store), &version);
    struct stamp reached = err ? STAMP_ZERO : version.stamp; /* a lookup passes forgotten ones */
    while (!err && store->old_versions && forgotten < SWEEP_MOST) {
        struct stamp next = version.stamp;
        err = lookup_older(store, key, reached, &older);
        if (err)
            break;
        reached = older.stamp;
        ++*looked;
        if (store_keeps(store, key->kind, older.stamp, next) ||
            numbered_needs(store, key, older.stamp, next)) {
            store->snapshots.counting += version_alone(&older, &version);
            version = older;
            continue;
        }
        store_expire(store, key->kind, next);
        apply_forget(store, key, older.stamp);
        forgotten++;
    }
    return forgotten < SWEEP_MOST;
}

void cleaner_sweep(struct store *store)
{
    const struct object_key first = {0, 0, 0};
    store->sweep_again = !object_key_equal(&store->sweep_at, &first);
    store->sweep_wanted = store->old_versions > 0;
    if (!store->sweep_wanted)
        store->snapshots.bytes = 0;
}

/* What others have given names the list of snapshots late: until all of it is there, nothing is
 * known to be of no use. */
static bool may_sweep(const struct store *store)
{
    return store->sweep_wanted && store->base.state != BASE_ADOPTING;
}

static void sweep(struct store *store)
{
    const struct object_key last = {OBJECT_KIND_COUNT - 1, UINT64_MAX, UINT64_MAX};
    struct object_key keys[SWEEP_STEP], key;
    struct walk walk;
    uint32_t n = 0, looked = 0, i = 0;
    store->cleaner->numbered.ino = 0; /* somebody may have written since */
    enum err err = walk_begin(&walk, store, store->sweep_at, last);
    while (!err && n < SWEEP_STEP && (err = walk_next(&walk, &key)) == OK)
        keys[n++] = key;
    while (i < n && looked < SWEEP_STEP)
        if (!sweep_object(store, &keys[i++], &looked)) {
            store->sweep_at = keys[i - 1];
            return;
        }
    store->sweep_at = (struct object_key){0, 0, 0};
    if (i < n || (!err && n)) {
        (void)(store->sweep_at = keys[i - 1], object_key_next(&store->sweep_at));
        return;
    }
    uint64_t pause = store->policy.keep_ns / SWEEP_PART;
    store->sweep_wanted = store->sweep_again;
    store->sweep_again = false;
    store->snapshots.bytes = store->snapshots.counting;
    store->snapshots.counting = 0;
    store->snapshots.swept &= store->sweep_wanted;
    store->cleaner->sweep_ns =
        store->env->ops->mono_ns(store->env) + (pause < SWEEP_NS ? SWEEP_NS : pause);
}

/* --- the wheel --- */

static void again_in(struct store *store, uint64_t ns)
{
    store->env->ops->timer_start(store->env, &store->clean_timer, ns);
}

static void checkpoint_ready(struct store_sync *sync, enum err err)
{
    struct cleaner *cleaner = OWNER(sync, struct cleaner, checkpoint);
    cleaner->waits_for_checkpoint = false;
    if (err)
        finish_request(cleaner->store, err);
    else if (!cleaner->stop)
        again_in(cleaner->store, 0); /* when all is quiet, nothing else would wake it */
}

/* G7. Now and then a step, although there is no rest. */
static void sweep_late(struct store *store)
{
    uint64_t now = store->env->ops->mono_ns(store->env), *due = &store->cleaner->sweep_ns;
    if (!may_sweep(store) || now < *due + SWEEP_NS ||
        !(store->policy.keep_ns || store->snapshots.swept))
        return;
    *due = now + LATE_NS - SWEEP_NS; /* of the next step; the last one of a sweep knows better */
    sweep(store);
}

/* Nothing can be cleaned now: perhaps after a checkpoint. The last one of a cleaning has little to
 * write. */
static void rest_or_checkpoint(struct store *store, bool later)
{
    struct cleaner *cleaner = store->cleaner;
    if (!later && !cleaner->untidy) {
        if (cleaner->removals && store->segments.doomed_count)
            return; /* G14: another batch follows */
        spare_trim(store);
        if (store->damage.discards)
            discard_end(store, ERR_BUSY);
        finish_request(store, OK);
        const uint64_t ageing = ageing_left(store);
        if (ageing && !may_sweep(store)) /* a sweep comes back sooner */
            again_in(store, ageing);
        return;
    }
    cleaner->untidy = later;
    cleaner->waits_for_checkpoint = true;
    cleaner->checkpoint.done = checkpoint_ready;
    checkpoint_start(store, &cleaner->checkpoint);
}

/* G8. Those that no checkpoint is behind yet (G1) go with the next look. */
static void empty_late(struct store *store)
{
    struct cleaner *cleaner = store->cleaner;
    uint64_t now = store->env->ops->mono_ns(store->env);
    uint32_t held = tail_held_from(store), empty = store->segments.doomed_count;
    bool first = cleaner->late_ns == 0;
    if (!first && now < cleaner->late_ns)
        return;
    cleaner->late_ns = now + EMPTY_NS;
    for (uint32_t i = 0; i < store->segments.count && !first; i++) {
        struct segment *s = store->segments.items[i];
        if (!cleanable(store, s) || s->live || s->tombs || s->number >= held ||
            s == cleaner->victim || hides(store, s))
            continue;
        empty++;
        if (s->number < store->checkpoint_place.segment && !store->frozen)
            doom(store, s);
    }
    if (!first && empty)
        rest_or_checkpoint(store, true);
}

void cleaner_note_read(struct store *store)
{
    store->cleaner->readers_until_ns = store->env->ops->mono_ns(store->env) + IDLE_NS;
}

/* G11. Much dead data alone is no reason to hurry: without commits it does not grow. */
static bool is_urgent(const struct store *store, uint64_t now)
{
    const bool commits = store->last_commit_ns && now < store->last_commit_ns + IDLE_NS;
    return commits || store->clean_waiting || store->damage.discards || space_is_short(store);
}

/* G11 */
static bool yields(const struct cleaner *cleaner, uint64_t now, uint64_t pause_until)
{
    return now < cleaner->readers_until_ns && now < pause_until && !is_urgent(cleaner->store, now);
}

static uint64_t pause_after_step(struct env *env, uint64_t began)
{
    const uint64_t ended = env->ops->mono_ns(env);
    return ended + YIELD_FOR * (ended - began);
}

/* G11. Readers kick the cleaner when they unpin, so each of them would pay for a step. */
static void sweep_beside_readers(struct cleaner *cleaner)
{
    struct env *env = cleaner->store->env;
    const uint64_t began = env->ops->mono_ns(env);
    INVARIANT(may_sweep(cleaner->store));
    if (yields(cleaner, began, cleaner->sweep_pause_ns))
        return;
    sweep(cleaner->store);
    cleaner->sweep_pause_ns = pause_after_step(env, began);
}

/* G11. As work_through. */
static bool work_beside_readers(struct cleaner *cleaner)
{
    struct env *env = cleaner->store->env;
    const uint64_t began = env->ops->mono_ns(env);
    if (yields(cleaner, began, cleaner->yields_until_ns))
        return false;
    const bool moved = work_through(cleaner);
    cleaner->yields_until_ns = pause_after_step(env, began);
    return moved;
}

void cleaner_kick(struct store *store)
{
    struct cleaner *cleaner = store->cleaner;
    bool later = false;
    if (store->failed)
        finish_request(store, store->failed);
    if (store->opening || store->failed || store->read_only || cleaner->stop || cleaner->busy ||
        cleaner->waits_for_checkpoint || cleaner->defragment.phase == DEFRAGMENT_READING)
        return;
    if (store->clean_waiting && dedup_busy(store) && !space_is_short(store))
        return; /* G9 */
    bool ages = store->policy.keep_ns && store->old_versions;
    store->sweep_wanted |= ages && sweep_in(store) == 0;
    enum need how = need(store);
    bool resting = how == REST && !cleaner->victim && !may_sweep(store);
    if (resting && !cleaner->untidy) {
        uint64_t ageing = ageing_left(store);
        if (ages && !store->sweep_wanted && (!ageing || sweep_in(store) < ageing))
            again_in(store, sweep_in(store));
        else if (ageing)
            again_in(store, ageing);
        return;
    }
    if (how != AT_ONCE && store->env->ops->mono_ns(store->env) < store->last_commit_ns + IDLE_NS) {
        again_in(store, IDLE_NS);
        sweep_late(store);
        if (how == WHEN_IDLE)
            empty_late(store);
        return; /* G3 */
    }
    cleaner->late_ns = 0;
    if (resting) {
        rest_or_checkpoint(store, false);
        return;
    }
    if (may_sweep(store)) {
        sweep_beside_readers(cleaner);
        again_in(store, PAUSE_NS);
    }
    if (!cleaner->victim) {
        if (give_back_first(store)) {
            rest_or_checkpoint(store, true);
            return;
        }
        struct segment *victim = choose_victim(store, how, &later);
        if (!victim) {
            rest_or_checkpoint(store, later);
            return;
        }
        if (victim->live && !spare_may_take(store, CLAIM_CLEANER))
            return; /* the next spare wakes it */
        start_victim(cleaner, victim);
    } else if (cleaner->next < cleaner->count || cleaner->end) {
        if (!work_beside_readers(cleaner)) {
            MARK(cleaner_waited);
            if (give_back_first(store))
                rest_or_checkpoint(store, true);
            else
                again_in(store, PAUSE_NS);
            return;
        }
    }
    if (cleaner->victim)
        read_more(cleaner);
    else
        again_in(store, 0);
}

void cleaner_stop(struct store *store)
{
    struct cleaner *cleaner = store->cleaner;
    cleaner->stop = true;
    store->env->ops->timer_stop(store->env, &store->clean_timer);
    finish_request(store, ERR_BUSY);
    discard_end(store, ERR_BUSY);
}

void store_clean(struct store *store, struct store_sync *sync)
{
    if (store->failed || store->read_only) {
        sync->done(sync, store->failed ? store->failed : ERR_READ_ONLY);
        return;
    }
    sync->next = store->clean_waiting;
    store->clean_waiting = sync;
    cleaner_kick(store);
}
