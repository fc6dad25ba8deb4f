/* SPDX-License-Identifier: MIT
 *
 * order.c: updates take effect in their order, whenever they come (LZ3, LZ4).
 *
 * The first that has not taken effect is tried. When that touches what a later one touches, the
 * later ones are undone, the last first, until it does not; then it takes effect, and after it, one
 * by one, those that were undone. So each takes effect at most twice, however many are late.
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/budget.h"
#include "core/replica/gossip/private.h"

static bool is_full(const struct journal *j, const struct workspace *ws)
{
    return ws->bytes >= j->options.most_bytes || j->attempt.read >= 4 * j->options.most_bytes ||
           budget_is_spent(BUDGET_OF_STEP, ws);
}

/* The workspace could be committed as it is. */
static void note_progress(struct journal *j, const struct workspace *ws)
{
    j->attempt.mark = ws_mark(ws);
    j->attempt.some = true;
}

static void put_steps(struct journal *j, struct workspace *ws, struct record *record,
                      struct steps steps)
{
    uint8_t value[16] = {0};
    struct cursor c = cursor_over(value, sizeof value);
    put_u64(&c, steps.first);
    put_u64(&c, steps.count);
    if (steps.count)
        ws_put(ws, blob_key(BLOB_STEPS, record->seq), (struct bytes){value, sizeof value});
    else
        ws_delete(ws, blob_key(BLOB_STEPS, record->seq));
    plan_record(j, record);
    record->plan.steps = steps;
}

/* --- undoing --- */

static enum err put_back(struct journal *j, struct workspace *ws, uint64_t seq)
{
    struct blob undo;
    enum err err = blob_get(j, ws, blob_key(BLOB_UNDO, seq), &undo);
    return err == OK ? undo_apply(ws, undo.body, 0) : err;
}

enum err drop_step(struct journal *j, struct workspace *ws, struct record *record, bool undoes)
{
    struct steps steps = {record->plan.steps.first, record->plan.steps.count - 1};
    enum err err = undoes ? put_back(j, ws, steps.first + steps.count) : OK;
    if (err == OK)
        err = blob_delete(ws, blob_key(BLOB_UNDO, steps.first + steps.count));
    if (err != OK)
        return err;
    put_steps(j, ws, record, steps);
    j->attempt.read += BLOCK_SIZE / 4; /* it takes no bytes, but a place in the record */
    note_progress(j, ws);
    return OK;
}

/* Some may be left when the workspace is full. */
static enum err undo_steps(struct journal *j, struct workspace *ws, struct record *record)
{
    enum err err = OK;
    while (err == OK && record->plan.steps.count && !is_full(j, ws))
        err = drop_step(j, ws, record, true);
    return err;
}

enum err undo_stray_steps(struct journal *j, struct workspace *ws, bool *all)
{
    *all = true;
    for (uint32_t i = j->unapplied ? j->count : 0; i > 0 && *all; i--) {
        struct record *record = j->records[i - 1];
        if (record->plan.applied || !record->plan.steps.count ||
            record->seq == j->plan.stepping.seq)
            continue;
        enum err err = drop_step(j, ws, record, true);
        if (err == OK)
            err = undo_steps(j, ws, record);
        if (err != OK)
            return err;
        *all = !record->plan.steps.count;
    }
    return OK;
}

static enum err undo(struct journal *j, struct workspace *ws, struct record *record)
{
    INVARIANT(record->plan.applied);
    enum err err = put_back(j, ws, record->seq);
    if (err == OK)
        err = blob_delete(ws, blob_key(BLOB_UNDO, record->seq));
    if (err != OK)
        return err;
    plan_record(j, record);
    record->plan.applied = false;
    j->status.undone++;
    note_progress(j, ws);
    return undo_steps(j, ws, record);
}

/* Which later ones touch what this one touches, or what one of them does? A bit for each. */
static bool *find_later(const struct journal *j, uint32_t at, const struct touches *touches,
                        uint32_t *count)
{
    struct touches all = {0};
    bool *meets = zarray(j->count - at, sizeof *meets);
    struct touch_filter filter = {0};
    *count = 0;
    touches_add(&all, touches);
    touch_filter_add(&filter, &all);
    for (uint32_t i = at + 1; i < j->count; i++) {
        const struct record *later = j->records[i];
        if (!later->plan.applied || !touch_filter_may_meet(&filter, &later->plan.touches) ||
            !touches_meet(&all, &later->plan.touches) || MUTANT(lazy_late_at_end))
            continue;
        meets[i - at] = true;
        ++*count;
        if (!MUTANT(lazy_undoes_too_little))
            touches_add(&all, &later->plan.touches);
        touch_filter_add(&filter, &all);
    }
    free(all.list);
    return meets;
}

/* What they need to be undone, and to take effect anew, is asked for at once: whoever waits begins
 * from the start. */
static enum err fetch_later(struct journal *j, struct workspace *ws, uint32_t at, const bool *meets)
{
    enum err missing = OK;
    size_t bytes = 0;
    for (uint32_t i = j->count - 1; i > at && bytes < AHEAD; i--) {
        uint64_t seq = j->records[i]->seq;
        if (!meets[i - at])
            continue;
        enum err undo = blob_want(j, ws, blob_key(BLOB_UNDO, seq), &bytes);
        enum err update = blob_want(j, ws, blob_key(BLOB_UPDATE, seq), &bytes);
        if ((undo != OK && undo != ERR_NEED) || (update != OK && update != ERR_NEED))
            return undo != OK && undo != ERR_NEED ? undo : update;
        missing = undo || update ? ERR_NEED : missing;
    }
    return missing;
}

static enum err undo_later(struct journal *j, struct workspace *ws, uint32_t at,
                           const struct touches *touches, uint32_t *count)
{
    bool *meets = find_later(j, at, touches, count);
    enum err err = *count > 1 ? fetch_later(j, ws, at, meets) : OK;
    bool some = false; /* one at least, however much the trial has read */
    for (uint32_t i = j->count - 1; err == OK && i > at && !(some && is_full(j, ws)); i--)
        if (meets[i - at]) {
            err = undo(j, ws, j->records[i]);
            some = true;
        }
    free(meets);
    return err;
}

enum err undo_with_later(struct journal *j, struct workspace *ws, uint32_t at, bool *all)
{
    uint32_t count = 0, left = 0;
    enum err err = undo_later(j, ws, at, &j->records[at]->plan.touches, &count);
    if (err == OK && count) {
        free(find_later(j, at, &j->records[at]->plan.touches, &left));
        j->low = at < j->low ? at : j->low;
    }
    *all = left == 0 && !(count && is_full(j, ws)); /* the last one may have steps left */
    if (err == OK && *all)
        err = undo(j, ws, j->records[at]);
    *all = *all && !j->records[at]->plan.steps.count;
    return err;
}

/* --- taking effect --- */

static enum err take_effect(struct journal *j, struct workspace *ws, struct record *record,
                            struct trial *trial)
{
    struct blob blob = {0};
    enum err err = undo_note(j, ws, &trial->writes, &blob.body);
    if (err != OK)
        return err;
    for (size_t i = 0; i < trial->writes.count; i++) {
        struct write write = trial->writes.items[i];
        bool lasts = write.owner == &j->lent;
        write.owner = lasts ? NULL : write.owner;
        ws_write(ws, &write, lasts);
    }
    record->undo_bytes = blob.body.len + (record->plan.steps.count ? record->undo_bytes : 0);
    if (record->plan.steps.count)
        touches_add(&trial->touches, &record->plan.touches);
    plan_record(j, record);
    if (record->plan.touches.list != record->touches.list)
        free(record->plan.touches.list);
    record->plan.touches = trial->touches;
    trial->touches = (struct touches){0};
    j->plan.stepping.seq = trial->outcome.waits ? record->seq : 0;
    j->plan.stepping.task = trial->task;
    if (trial->outcome.waits) {
        struct steps steps = record->plan.steps;
        steps.first = steps.count ? steps.first : j->plan.next + 1;
        INVARIANT(steps.first + steps.count == j->plan.next + 1); /* nothing came between */
        steps.count++;
        blob_put(ws, blob_key(BLOB_UNDO, ++j->plan.next), &blob);
        put_steps(j, ws, record, steps);
        note_progress(j, ws);
        return OK;
    }
    blob.head = (struct bytes){(const uint8_t *)record->plan.touches.list,
                               record->plan.touches.count * sizeof(uint64_t)};
    blob_put(ws, blob_key(BLOB_UNDO, record->seq), &blob);
    record->plan.applied = true;
    note_progress(j, ws);
    j->status.fates[trial->outcome.fate]++;
    return OK;
}

/* As fetch_later, of those that were undone before. */
static enum err fetch_undone(struct journal *j, struct workspace *ws)
{
    enum err missing = OK;
    size_t bytes = 0;
    for (uint32_t i = j->low; i < j->count && bytes < AHEAD; i++) {
        const struct record *record = j->records[i];
        if (record->plan.applied || record->plan.gone || record->plan.fresh)
            continue;
        enum err err = blob_want(j, ws, blob_key(BLOB_UPDATE, record->seq), &bytes);
        if (err != OK && err != ERR_NEED)
            return err;
        missing = err ? err : missing;
    }
    return missing;
}

enum err settle(struct journal *j, struct workspace *ws, bool *all)
{
    *all = false;
    enum err missing = j->unapplied && !j->plan.stepping.seq ? fetch_undone(j, ws) : OK;
    if (missing != OK)
        return missing;
    for (bool some = false;; some = true) {
        struct trial trial;
        uint32_t later = 0;
        while (j->low < j->count &&
               (j->records[j->low]->plan.applied || j->records[j->low]->plan.gone))
            j->low++;
        if (j->low == j->count) {
            *all = true;
            return OK;
        }
        if (some && is_full(j, ws))
            return OK;
        uint32_t at = j->low;
        enum err err = trial_run(j, ws, at, &trial);
        if (err == OK)
            err = undo_later(j, ws, at, &trial.touches, &later);
        if (err == OK && !later)
            err = take_effect(j, ws, j->records[at], &trial);
        free(trial.touches.list);
        if (err != OK)
            return err;
    }
}
