/* SPDX-License-Identifier: MIT
 *
 * survey.c: see survey.h.
 */
#include "node/cell/volumes/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/text.h"
#include "core/cell/presence.h"
#include "core/contract/traits.h"
#include "core/membership/away.h"
#include "core/replica/group.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/report.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/trusted.h"

#define GONE_MS  1500u /* for a node that does not run, as far as the registry knows */
#define QUICK_MS 700u

/* --- asking --- */

static bool is_silent(const struct survey *survey, uint32_t node)
{
    for (uint32_t i = 0; i < survey->silent_count; i++)
        if (survey->silent[i] == node)
            return true;
    return survey->cell->catalog->known && !node_alive(survey->cell, node);
}

static bool is_here(const json_t *answer, const char *part)
{
    const char *here = json_get_string(answer, "here");
    return here && strcmp(here, part) == 0;
}

static void read_row(struct copy_row *row, const json_t *answer)
{
    const json_t *whole = json_object_get(answer, "whole");
    const char *trouble = json_get_string(answer, "trouble");
    if (json_is_boolean(whole)) {
        row->witness = is_here(answer, "witness");
        row->state = !json_is_true(whole) ? COPY_TORN : row->witness ? COPY_WITNESS : COPY_WHOLE;
        if (row->state != COPY_TORN && json_get_true(answer, "fenced"))
            row->state = json_get_true(answer, "old_home") ? COPY_OLD_HOME : COPY_FENCED;
        else if (row->state == COPY_WHOLE && json_get_true(answer, "doubts_view"))
            row->state = COPY_DOUBTS;
        row->serves = json_get_true(answer, "serves");
        row->writes = json_get_true(answer, "writes");
        row->joins = is_here(answer, "joining");
        row->last = report_stamp_read(json_object_get(answer, "last"));
    } else if (is_here(answer, "none")) {
        row->state = COPY_TORN;
    } else {
        row->state = trouble ? COPY_FAILED : COPY_OPENS;
        snprintf(row->trouble, sizeof row->trouble, "%s", trouble ? trouble : "");
    }
}

static void row_answered(void *ctx, enum err err, json_t *answer)
{
    struct copy_row *row = ctx;
    struct survey *survey = row->survey;
    if (err == OK)
        read_row(row, answer);
    else if (survey->silent_count < SURVEY_ROWS)
        survey->silent[survey->silent_count++] = row->node;
    if (--survey->waits == 0)
        survey->done(survey);
}

static void add_row(struct survey *survey, const struct places_view *places, uint32_t node)
{
    for (uint32_t i = 0; i < survey->count; i++)
        if (survey->rows[i].node == node)
            return;
    survey->rows[survey->count++] = (struct copy_row){
        .survey = survey, .node = node, .witness = places_is_witness(places, node)};
}

void survey_begin(struct survey *survey, const struct cell_volume *volume)
{
    struct cell *cell = survey->cell;
    struct places_view places;
    places_look(&cell->plane, volume, &places);
    memcpy(survey->uuid, volume->record.identity.uuid, sizeof survey->uuid);
    survey->view = volume->view;
    survey->count = 0;
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        add_row(survey, &places, volume->record.replicas[i]);
    for (uint32_t i = 0; i < volume->view.count && !view_is_away(&volume->view); i++)
        add_row(survey, &places, volume->view.members[i]);
    survey->waits = 1;
    for (uint32_t i = 0; i < survey->count; i++) {
        struct copy_row *row = &survey->rows[i];
        uint32_t ms = node_alive(cell, row->node) ? CELL_ANSWER_MS : GONE_MS;
        if (survey->quick && row->node != cell->file.node && is_silent(survey, row->node))
            continue;
        survey->waits++;
        call_volume_state(cell, row->node, survey->uuid,
                          &(struct call_options){.timeout_ms = survey->quick ? QUICK_MS : ms,
                                                 .done = row_answered,
                                                 .ctx = row});
    }
    if (--survey->waits == 0)
        survey->done(survey);
}

/* --- the diagnosis --- */

static const char *name_of(const struct survey *survey, uint32_t node)
{
    const struct cell_node *row = cell_node(survey->cell, node);
    return row ? row->record.name : "a node that has left";
}

const struct copy_row *survey_newest(const struct survey *survey, const struct cell_volume *volume)
{
    const struct copy_row *best = NULL;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (row->state == COPY_WHOLE && volume_names(volume, row->node) &&
            (!best || stamp_less(best->last, row->last)))
            best = row;
    return best;
}

/* Replicas that vote elect no candidate that a witness knows to be behind. */
static bool lacks_votes(const struct survey *survey, const struct cell_volume *volume,
                        struct text *why)
{
    const struct copy_row *best = survey_newest(survey, volume), *ahead = NULL;
    struct places_view places;
    uint32_t votes = 0;
    places_look(&survey->cell->plane, volume, &places);
    uint32_t need = places.read > places.write ? places.read : places.write;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        bool witness = row->state == COPY_WITNESS;
        if (!view_has(&survey->view, row->node))
            continue;
        if (witness || (row->state == COPY_WHOLE && !row->joins))
            votes += contract_votes_of(&volume->contract, name_of(survey, row->node));
        if (witness && (!best || stamp_less(best->last, row->last)))
            ahead = row;
    }
    if (ahead && best)
        text_add(why, "The replica on %s lacks the latest changes, as the witness on %s knows",
                 name_of(survey, best->node), name_of(survey, ahead->node));
    else if (ahead)
        text_add(why, "No replica with data is reachable");
    else if (votes < need)
        text_add(why, "Usable replicas have %u of %u votes, and %u are needed", votes, places.votes,
                 need);
    return why->len > 0;
}

static bool lacks_members(const struct survey *survey, struct text *why)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (row->state == COPY_WHOLE && view_has(&survey->view, row->node))
            return false;
    text_add(why, "No replica that has the latest changes is usable");
    return true;
}

/* NULL: the replica is not missing. */
static const char *why_missing(enum copy_state state)
{
    switch (state) {
    case COPY_AWAY:
        return "is unreachable";
    case COPY_TORN:
        return "has lost its replica";
    case COPY_FAILED:
        return "cannot open its replica";
    case COPY_FENCED:
        return "may lack changes that its clone acknowledged";
    case COPY_OLD_HOME:
        return "runs from an old copy of its home";
    case COPY_DOUBTS:
        return "waits for all members, as the registry may have gone back in time";
    default:
        return NULL;
    }
}

static void add_missing(const struct survey *survey, struct text *why)
{
    const char *separator = ": ";
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const char *what = why_missing(row->state);
        if (!what || !view_has(&survey->view, row->node))
            continue;
        text_add(why, "%s%s %s", separator, name_of(survey, row->node), what);
        separator = ", ";
    }
}

static const struct copy_row *fenced_member(const struct survey *survey)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (row->state == COPY_FENCED && view_has(&survey->view, row->node))
            return row;
    return NULL;
}

static bool has_waiting(const struct survey *survey)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (copy_waits(row->state) && !row->witness)
            return true;
    return false;
}

static bool may_strand(const struct cell_volume *volume)
{
    return volume && volume->sound && volume->view.number && !volume->record.deleted &&
           !contract_is_lazy(&volume->contract) && !trusts_nobody(volume);
}

bool survey_stranded(const struct survey *survey, const struct cell_volume *volume,
                     struct store_error *cause)
{
    struct text why = {0};
    if (!may_strand(volume))
        return false;
    bool votes = contract_traits(&volume->contract)->quorum;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if ((row->serves && (row->writes || !votes)) ||
            (row->state == COPY_OPENS && volume_names(volume, row->node)))
            return false;
    if (votes ? !lacks_votes(survey, volume, &why) : !lacks_members(survey, &why))
        return false;
    add_missing(survey, &why);
    const struct copy_row *cloned = fenced_member(survey);
    if (cloned)
        text_add(&why, ". To keep them, stop %s and run pactfs up on the clone; see: pactfs doctor",
                 name_of(survey, cloned->node));
    else if (survey_newest(survey, volume) || has_waiting(survey))
        text_add(&why, ". If the missing replicas are permanently lost: pactfs volume rescue %s",
                 volume->record.name);
    else
        text_add(&why, ". Start a node that has a complete replica, or restore a backup.");
    err_say(cause, ERR_NO_VIEW, "%s", text_string(&why));
    text_free(&why);
    return true;
}

/* --- questions that name the cause --- */

struct inquiry {
    struct survey survey;
    struct ask *ask;
    json_t *report;                /* survey_answer */
    uint32_t node;                 /* survey_before_leave */
    void (*then)(struct ask *ask); /* likewise */
};

static struct inquiry *inquiry_new(struct ask *ask, void (*done)(struct survey *survey))
{
    struct inquiry *inquiry = zalloc(sizeof *inquiry);
    inquiry->survey = (struct survey){.cell = ask->cell, .done = done, .quick = true};
    inquiry->ask = ask;
    return inquiry;
}

static void add_cause(struct survey *survey)
{
    struct inquiry *inquiry = OWNER(survey, struct inquiry, survey);
    struct store_error cause;
    const struct copy_row *cloned = fenced_member(survey);
    if (survey_stranded(survey, volume_of(survey->cell, survey->uuid), &cause)) {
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
    if (!may_strand(volume) || json_get_true(report, "writes")) {
        ask_finish(ask, report);
        return;
    }
    struct inquiry *inquiry = inquiry_new(ask, add_cause);
    inquiry->report = report;
    inquiry->survey.silent[inquiry->survey.silent_count++] = silent;
    survey_begin(&inquiry->survey, volume);
}

/* In the order of UUIDs, as the list of volumes may change between two. */
static void survey_next(struct inquiry *inquiry)
{
    struct survey *survey = &inquiry->survey;
    const struct cell_volume *next = NULL;
    for (const struct cell_volume *v = survey->cell->catalog->volumes; v; v = v->next) {
        const uint8_t *uuid = v->record.identity.uuid;
        if (may_strand(v) && volume_names(v, inquiry->node) && memcmp(uuid, survey->uuid, 16) > 0 &&
            (!next || memcmp(uuid, next->record.identity.uuid, 16) < 0))
            next = v;
    }
    if (next) {
        survey_begin(survey, next);
        return;
    }
    inquiry->then(inquiry->ask);
    free(inquiry);
}

static void judge_leave(struct survey *survey)
{
    struct inquiry *inquiry = OWNER(survey, struct inquiry, survey);
    const struct cell_volume *volume = volume_of(survey->cell, survey->uuid);
    struct store_error cause;
    if (!survey_stranded(survey, volume, &cause)) {
        survey_next(inquiry);
        return;
    }
    ask_fail(inquiry->ask, ERR_NO_VIEW,
             "Node %s cannot leave: its replica of '%s' cannot be moved while that volume is "
             "unavailable. %s",
             name_of(survey, inquiry->node), volume->record.name, cause.text);
    free(inquiry);
}

void survey_before_leave(struct ask *ask, uint32_t node, void (*then)(struct ask *ask))
{
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v; v = v->next)
        if (cell_has_chunks(v) && !v->record.deleted && view_is_away(&v->view)) {
            ask_fail(ask, ERR_BUSY,
                     "The volume '%s' is moving between cells, and its chunks may need this "
                     "node. Wait for that; see: pactfs volume list",
                     v->record.name);
            return;
        }
    struct inquiry *inquiry = inquiry_new(ask, judge_leave);
    inquiry->node = node;
    inquiry->then = then;
    survey_next(inquiry);
}
