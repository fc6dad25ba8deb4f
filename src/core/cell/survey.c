/* SPDX-License-Identifier: MIT
 *
 * survey.c: see survey.h.
 */
#include "core/cell/survey.h"

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/cell/presence.h"
#include "core/cell/transfer.h"
#include "core/replica/group.h"

const struct copy_row *survey_row(const struct survey *survey, uint32_t node)
{
    for (uint32_t i = 0; i < survey->count; i++)
        if (survey->rows[i].node == node)
            return &survey->rows[i];
    return NULL;
}

static void add_row(struct survey *survey, const struct places_view *places, uint32_t node)
{
    if (survey_row(survey, node)) /* SV1 */
        return;
    INVARIANT(survey->count < SURVEY_ROWS);
    survey->rows[survey->count++] =
        (struct copy_row){.node = node, .witness = places_is_witness(places, node)};
}

void survey_init(struct survey *survey, struct plane *plane, const struct cell_volume *volume)
{
    struct places_view places;
    places_look(plane, volume, &places);
    *survey = (struct survey){
        .plane = plane, .view = volume->view, .view_revision = volume->view_revision};
    memcpy(survey->uuid, volume->record.identity.uuid, sizeof survey->uuid);
    survey->arrival_revision = transfer_of(&plane->catalog, survey->uuid).in_revision;
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        add_row(survey, &places, volume->record.replicas[i]);
    for (uint32_t i = 0; i < volume->view.count && !view_is_away(&volume->view); i++)
        add_row(survey, &places, volume->view.members[i]);
}

void survey_note(struct copy_row *row, const struct rm_status *status)
{
    INVARIANT(row->state == COPY_AWAY); /* SV1: a node is asked once */
    row->witness = status->role == RM_WITNESS;
    row->joins = status->role == RM_JOINING;
    row->serves = status->serves;
    row->writes = status->writes;
    row->last = status->last;
    if (!status->whole)
        row->state = COPY_TORN;
    else if (status->fenced)
        row->state = status->fenced == FENCE_OLD_HOME ? COPY_OLD_HOME : COPY_FENCED;
    else if (row->witness)
        row->state = COPY_WITNESS;
    else
        row->state = status->doubts_view ? COPY_DOUBTS : COPY_WHOLE;
}

/* --- the diagnosis --- */

const char *survey_name(const struct survey *survey, uint32_t node)
{
    return catalog_node_name(&survey->plane->catalog, node);
}

static const struct copy_row *newest_whole(const struct survey *survey,
                                           const struct cell_volume *volume)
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
    const struct copy_row *best = newest_whole(survey, volume), *ahead = NULL;
    struct places_view places;
    uint32_t votes = 0;
    INVARIANT(places_vote(volume) && why->len == 0);
    places_look(survey->plane, volume, &places);
    uint32_t need = places.read > places.write ? places.read : places.write;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        bool witness = row->state == COPY_WITNESS;
        if (!view_has(&survey->view, row->node))
            continue;
        if (witness || (row->state == COPY_WHOLE && !row->joins))
            votes += contract_votes_of(&volume->contract, survey_name(survey, row->node));
        if (witness && (!best || stamp_less(best->last, row->last)))
            ahead = row;
    }
    if (ahead && best)
        text_add(why, "The replica on %s lacks the latest changes, as the witness on %s knows",
                 survey_name(survey, best->node), survey_name(survey, ahead->node));
    else if (ahead)
        text_add(why, "No replica with data is reachable");
    else if (votes < need)
        text_add(why, "Usable replicas have %u of %u votes, and %u are needed", votes, places.votes,
                 need);
    return why->len > 0;
}

static bool has_member_in(const struct survey *survey, enum copy_state state)
{
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (row->state == state && view_has(&survey->view, row->node))
            return true;
    return false;
}

bool survey_awaits_member(const struct survey *survey)
{
    return has_member_in(survey, COPY_DOUBTS) && has_member_in(survey, COPY_AWAY);
}

static bool lacks_members(const struct survey *survey, struct text *why)
{
    if (has_member_in(survey, COPY_WHOLE) && !survey_awaits_member(survey))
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
    INVARIANT(why->len > 0);
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const char *what = why_missing(row->state);
        if (!what || !view_has(&survey->view, row->node))
            continue;
        text_add(why, "%s%s %s", separator, survey_name(survey, row->node), what);
        separator = ", ";
    }
}

const struct copy_row *survey_cloned(const struct survey *survey)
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

bool survey_may_strand(const struct cell_volume *volume)
{
    return volume && volume->sound && volume->view.number && !volume->record.deleted &&
           !contract_is_lazy(&volume->contract) && !trusts_nobody(volume);
}

bool survey_stranded(const struct survey *survey, const struct cell_volume *volume,
                     struct store_error *cause)
{
    struct text why = {0};
    if (!survey_may_strand(volume))
        return false;
    INVARIANT(memcmp(survey->uuid, volume->record.identity.uuid, sizeof survey->uuid) == 0);
    bool votes = contract_traits(&volume->contract)->quorum;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if ((row->serves && (row->writes || !votes)) ||
            (row->state == COPY_OPENS && volume_names(volume, row->node)))
            return false; /* SV2 */
    if (votes ? !lacks_votes(survey, volume, &why) : !lacks_members(survey, &why))
        return false;
    add_missing(survey, &why);
    const struct copy_row *cloned = survey_cloned(survey);
    if (cloned)
        text_add(&why, ". To keep them, stop %s and run pactfs up on the clone; see: pactfs doctor",
                 survey_name(survey, cloned->node));
    else if (newest_whole(survey, volume) || has_waiting(survey))
        text_add(&why, ". If the missing replicas are permanently lost: pactfs volume rescue %s",
                 volume->record.name);
    else
        text_add(&why, ". Start a node that has a complete replica, or restore a backup.");
    err_say(cause, ERR_NO_VIEW, "%s", text_string(&why));
    text_free(&why);
    return true;
}

/* In the order of UUIDs, as the list of volumes may change between two surveys. */
enum err survey_for_departure(const struct survey *survey, uint32_t node,
                              const struct cell_volume **next, struct store_error *why)
{
    const struct catalog *catalog = &survey->plane->catalog;
    const struct cell_volume *volume = survey->count ? catalog_volume(catalog, survey->uuid) : NULL;
    struct store_error cause;
    INVARIANT(!survey->count || survey_row(survey, node)); /* SV1 */
    *next = NULL;
    if (volume && survey_stranded(survey, volume, &cause))
        return err_say(
            why, ERR_NO_VIEW,
            "Node %s cannot leave: its replica of '%s' cannot be moved while that volume is "
            "unavailable. %s",
            survey_name(survey, node), volume->record.name, cause.text);
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        const uint8_t *uuid = v->record.identity.uuid;
        if (cell_has_chunks(v) && !v->record.deleted && view_is_away(&v->view))
            return err_say(why, ERR_BUSY,
                           "The volume '%s' is moving between cells, and its chunks may need this "
                           "node. Wait for that; see: pactfs volume list",
                           v->record.name);
        const struct transfer t = transfer_of(catalog, uuid);
        if (migration_stands_by(&t.in) && volume_names(v, node))
            return err_say(why, ERR_BUSY,
                           "Node %s has a replica of the standby of '%s', which cannot move. Run "
                           "`standby delete %s` in the cell '%s', and create it again afterwards.",
                           survey_name(survey, node), t.in.name, t.in.name, t.in.other.name);
        if (survey_may_strand(v) && volume_names(v, node) && memcmp(uuid, survey->uuid, 16) > 0 &&
            (!*next || memcmp(uuid, (*next)->record.identity.uuid, 16) < 0))
            *next = v;
    }
    return OK;
}
