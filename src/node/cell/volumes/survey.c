/* SPDX-License-Identifier: MIT
 *
 * survey.c: see survey.h.
 */
#include "node/cell/volumes/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/report/verdict.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/report.h"

#define GONE_MS  1500u /* for a node that does not run, as far as the registry knows */
#define QUICK_MS 700u

/* --- asking --- */

static bool is_silent(const struct survey_call *call, uint32_t node)
{
    for (uint32_t i = 0; i < call->silent_count; i++)
        if (call->silent[i] == node)
            return true;
    return call->cell->catalog->known && !node_alive(call->cell, node);
}

static void read_row(struct copy_row *row, const json_t *answer)
{
    LOCAL_ARENA(arena);
    const struct volume_report *report = REPORT_OF(volume_report, answer, &arena);
    struct rm_status status = {.part = report->here.text,
                               .role = report->here.is == PLAYS_WITNESS   ? RM_WITNESS
                                       : report->here.is == PLAYS_JOINING ? RM_JOINING
                                                                          : RM_ORDINARY,
                               .whole = report->whole.yes,
                               .doubts_view = report->doubts_view,
                               .serves = report->serves.yes,
                               .writes = report->writes.yes,
                               .last = stamp_of_report(&report->last)};
    if (report->fenced)
        status.fenced = report->old_home ? FENCE_OLD_HOME : FENCE_CLONE;
    if (report->whole.known) {
        survey_note(row, &status);
    } else if (report->here.is == PLAYS_NONE) {
        row->state = COPY_TORN;
    } else {
        row->state = report->trouble ? COPY_FAILED : COPY_OPENS;
        snprintf(row->trouble, sizeof row->trouble, "%s", or_empty(report->trouble));
    }
}

static void answered(void *ctx, const struct call_set *all)
{
    struct survey_call *call = ctx;
    struct copy_row *row = call->survey.rows;
    for (const struct gathered *one = all->of; one < all->of + all->count; one++) {
        while (row->node != one->node) /* they are in the same order */
            row++;
        if (one->answer)
            read_row(row, one->answer);
        else if (call->silent_count < SURVEY_ROWS)
            call->silent[call->silent_count++] = row->node;
    }
    call->done(&call->survey);
}

void survey_begin(struct survey_call *call, const struct cell_volume *volume)
{
    struct cell *cell = call->cell;
    struct survey *survey = &call->survey;
    struct call_set nodes = {0};
    survey_init(survey, &cell->plane, volume);
    for (uint32_t i = 0; i < survey->count; i++) {
        const uint32_t node = survey->rows[i].node;
        const uint32_t ms = node_alive(cell, node) ? CELL_ANSWER_MS : GONE_MS;
        if (!call->quick || node == cell->file.node || !is_silent(call, node))
            call_set_add(&nodes, node, call->quick ? QUICK_MS : ms);
    }
    call_nodes(cell, &nodes, volume_state_request(survey->uuid), answered, call);
}

/* --- questions that name the cause --- */

struct inquiry {
    struct survey_call call;
    struct ask *ask;
    json_t *report;                /* survey_answer */
    uint32_t node;                 /* survey_before_leave */
    void (*then)(struct ask *ask); /* likewise */
};

static struct inquiry *inquiry_new(struct ask *ask, void (*done)(struct survey *survey))
{
    struct inquiry *inquiry = zalloc(sizeof *inquiry);
    inquiry->call = (struct survey_call){.cell = ask->cell, .done = done, .quick = true};
    inquiry->ask = ask;
    return inquiry;
}

static void add_cause(struct survey *survey)
{
    struct inquiry *inquiry = OWNER(survey, struct inquiry, call.survey);
    struct store_error cause;
    const struct copy_row *cloned = survey_cloned(survey);
    if (survey_stranded(survey, volume_of(inquiry->ask->cell, survey->uuid), &cause)) {
        json_object_set_new(inquiry->report, "cause", json_string(cause.text));
        if (cloned)
            json_object_set_new(inquiry->report, "cloned", json_number(cloned->node));
    }
    ask_finish(inquiry->ask, inquiry->report);
    free(inquiry);
}

void survey_answer(struct ask *ask, const struct cell_volume *volume, json_t *report,
                   uint32_t silent)
{
    LOCAL_ARENA(arena);
    if (!survey_may_strand(volume) || REPORT_OF(volume_report, report, &arena)->writes.yes) {
        ask_finish(ask, report);
        return;
    }
    struct inquiry *inquiry = inquiry_new(ask, add_cause);
    inquiry->report = report;
    inquiry->call.silent[inquiry->call.silent_count++] = silent;
    survey_begin(&inquiry->call, volume);
}

static void judge_leave(struct survey *survey)
{
    struct inquiry *inquiry = OWNER(survey, struct inquiry, call.survey);
    const struct cell_volume *next;
    struct store_error why;
    enum err err = survey_for_departure(survey, inquiry->node, &next, &why);
    if (err == OK && next) {
        survey_begin(&inquiry->call, next);
        return;
    }
    if (err == OK)
        inquiry->then(inquiry->ask);
    else
        ask_fail(inquiry->ask, err, "%s", why.text);
    free(inquiry);
}

void survey_before_leave(struct ask *ask, uint32_t node, void (*then)(struct ask *ask))
{
    struct inquiry *inquiry = inquiry_new(ask, judge_leave);
    inquiry->node = node;
    inquiry->then = then;
    inquiry->call.survey.plane = &ask->cell->plane;
    judge_leave(&inquiry->call.survey);
}
