/* SPDX-License-Identifier: MIT
 *
 * causal_cut.c: see causal_cut.h.
 */
#include "core/replica/gossip/causal_cut.h"

#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/private.h"

#define STEP_UPDATES 64u
#define PAIRS_MAX    (1u << 20) /* that are examined for their order; more count as reordered */

static bool is_excluded(const struct record *record, const struct past *past)
{
    return !past_has(past, record->id);
}

/* *all: none is left to be undone. */
static enum err undo_excluded(struct journal *j, struct workspace *ws, const struct past *past,
                              bool *all)
{
    uint32_t undone = 0;
    *all = true;
    for (uint32_t i = j->count; *all && i-- > 0;) {
        if (!j->records[i]->plan.applied || !is_excluded(j->records[i], past))
            continue;
        *all = undone++ < STEP_UPDATES && ws->bytes < j->options.most_bytes;
        enum err err = *all ? undo_with_later(j, ws, i, all) : OK;
        if (err != OK)
            return err;
    }
    return OK;
}

/* settle passes over the records that are planned to go. */
static enum err redo_included(struct journal *j, struct workspace *ws, const struct past *past,
                              bool *all)
{
    for (uint32_t i = 0; i < j->count; i++)
        j->records[i]->plan.gone = is_excluded(j->records[i], past);
    j->low = 0;
    enum err err = settle(j, ws, all);
    for (uint32_t i = 0; i < j->count; i++)
        j->records[i]->plan.gone = false;
    j->low = 0;
    return err;
}

static enum err step(struct work *work)
{
    struct journal *j = work->l->journal;
    struct workspace *ws = &work->request.ws;
    uint64_t mark = ws_mark(ws);
    bool all = false;
    enum err err = plan_begin(j, ws);
    if (err == OK)
        err = undo_stray_steps(j, ws, &all);
    if (err == OK && all)
        err = undo_excluded(j, ws, &work->has, &all);
    if (err == OK && all)
        err = redo_included(j, ws, &work->has, &all);
    if (err != OK) {
        ws_rollback(ws, mark);
        return err;
    }
    work->request.result = (struct fs_result){.again = !all};
    if (j->planned_count)
        plan_end(j, ws);
    return OK;
}

static void end_steps(struct work *work)
{
    struct lazy *l = work->l;
    l->cut.reached(l, l->cut.ctx, work->request.err);
    if (!journal_is_settled(l->journal))
        work_settle(l);
}

bool causal_cut_may_start(const struct lazy *l)
{
    return l->serves && !l->broken && !l->group.stopping && !rebuild_isolates(l) && !l->take.busy &&
           !l->trim.busy && !l->cutting.busy && journal_is_settled(l->journal);
}

/* The place behind the last decision in `past`: from there on, its updates are tentative for a
 * replica that knows no more, and so in the order of their numbers. */
static uint32_t first_tentative_in(const struct journal *j, const struct past *past)
{
    uint32_t at = j->count;
    while (at > 0 && (j->records[at - 1]->id.node != DECISION_AUTHOR ||
                      is_excluded(j->records[at - 1], past)))
        at--;
    return at;
}

bool causal_cut_is_reordered(const struct lazy *l, const struct past *past)
{
    const struct journal *j = l->journal;
    const uint32_t first = first_tentative_in(j, past);
    struct stamp highest = STAMP_ZERO;
    uint32_t pairs = 0;
    INVARIANT(journal_is_settled(j));
    for (uint32_t i = first; i < j->count; i++) {
        const struct record *record = j->records[i];
        if (is_excluded(record, past))
            continue;
        highest = stamp_less(highest, record->id) ? record->id : highest;
        for (uint32_t k = first; k < i && stamp_less(record->id, highest); k++) {
            const struct record *before = j->records[k];
            if (++pairs > PAIRS_MAX ||
                (stamp_less(record->id, before->id) && !is_excluded(before, past) &&
                 touches_meet(&before->touches, &record->touches)))
                return true;
        }
    }
    return false;
}

void causal_cut_start(struct lazy *l, const struct past *past, causal_cut_reached *reached,
                      void *ctx)
{
    INVARIANT(causal_cut_may_start(l));
    l->cut = (struct causal_cut){reached, ctx};
    l->cutting.l = l;
    l->cutting.apply = step;
    l->cutting.over = end_steps;
    l->cutting.has.last = l->cutting.room;
    past_copy(&l->cutting.has, past);
    work_run(&l->cutting, &(struct fs_op){.code = FS_REMOVEXATTR}); /* also on a full volume */
}
