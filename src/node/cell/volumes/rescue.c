/* SPDX-License-Identifier: MIT
 *
 * rescue.c: the members of a volume's view are lost for good: a replica from outside the view goes
 * on, because a person says so. What only the members had is lost.
 *
 * Law
 *   R1  Not while a member that is in reach has everything, or may turn out to: then the volume
 *       goes on by itself. Of members that are out of reach the person has to know. Where
 *       replicas vote: not while those in reach can elect a primary and commit.
 *   R2  The new view replaces the one that the person saw, which is also the one that stood when
 *       the replicas were asked.
 *   R3  Its only member was whole. All others join it as any replica does, and are repaired.
 *   R4  If that replica is fenced, only a request to its node lifts the fence. A view cannot: the
 *       original would take its clone's rescue for its own.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "core/contract/traits.h"
#include "core/replica/group.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/commands.h"
#include "node/cell/migration/migration.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"

static const char *const state_names[] = {"away",    "opening", "failed",   "incomplete", "whole",
                                          "witness", "fenced",  "old-home", "whole"};

struct rescue {
    struct edit edit; /* comes first */
    struct ask *ask;
    uint8_t uuid[16];
    char name[RECORD_NAME_MAX];
    struct view view, next; /* that is to be replaced, and by which (number 0: nothing is yet) */
    uint64_t view_revision;
    uint32_t wished;               /* node; 0: any */
    const struct copy_row *chosen; /* in `survey` */
    bool votes;                    /* the volume's replicas do */
    bool chunks;                   /* it has data = chunks */
    struct survey survey;
    struct store_error why;
};

static const char *name_of(const struct rescue *rescue, uint32_t node)
{
    const struct cell_node *row = cell_node(rescue->ask->cell, node);
    return row ? row->record.name : "?";
}

/* --- may it be, and with which? --- */

static bool is_complete(const struct copy_row *row)
{
    return row->state == COPY_WHOLE || (copy_waits(row->state) && !row->witness);
}

static const struct copy_row *newest(const struct survey *survey, const struct cell_volume *volume)
{
    const struct copy_row *best = survey_newest(survey, volume);
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++)
        if (is_complete(row) && volume_names(volume, row->node) &&
            (!best || stamp_less(best->last, row->last)))
            best = row;
    return best;
}

/* R1 */
static enum err judge_member(struct rescue *rescue, const struct copy_row *row, bool named)
{
    const char *name = name_of(rescue, row->node);
    if (row->serves)
        return err_say(&rescue->why, ERR_INVAL, "'%s' needs no rescue: node %u (%s) serves it.",
                       rescue->name, row->node, name);
    if (row->state == COPY_WHOLE && !rescue->votes)
        return err_say(&rescue->why, ERR_INVAL,
                       "'%s' needs no rescue: node %u (%s) has all changes, and takes over "
                       "automatically. See: pactfs volume show %s",
                       rescue->name, row->node, name, rescue->name);
    if (row->state == COPY_OPENS && named) /* others are never opened again */
        return err_say(&rescue->why, ERR_BUSY,
                       "Node %u (%s) is opening its replica of '%s', which may have all changes. "
                       "Try again when it is open.",
                       row->node, name, rescue->name);
    return OK;
}

static enum err judge_wished(struct rescue *rescue, const struct cell_volume *volume)
{
    const struct copy_row *row = rescue->survey.rows;
    const char *name = name_of(rescue, rescue->wished);
    while (row < rescue->survey.rows + rescue->survey.count && row->node != rescue->wished)
        row++;
    if (row == rescue->survey.rows + rescue->survey.count || !volume_names(volume, row->node))
        return err_say(&rescue->why, ERR_INVAL, "Node %u (%s) has no replica of '%s'.",
                       rescue->wished, name, rescue->name);
    if (row->state == COPY_AWAY)
        return err_say(&rescue->why, ERR_UNREACHABLE, "Node %u (%s) is unreachable.", row->node,
                       name);
    if (!is_complete(row))
        return err_say(&rescue->why, ERR_INVAL, "Node %u (%s) has no complete replica of '%s'.",
                       row->node, name, rescue->name);
    rescue->chosen = row;
    return OK;
}

/* R1 */
static enum err judge_need(struct rescue *rescue, const struct cell_volume *volume)
{
    const struct survey *survey = &rescue->survey;
    struct store_error cause;
    if (rescue->votes && survey_stranded(survey, volume, &cause))
        return OK;
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        enum err err = view_has(&rescue->view, row->node)
                           ? judge_member(rescue, row, volume_names(volume, row->node))
                           : OK;
        if (err != OK)
            return err;
    }
    return rescue->votes ? err_say(&rescue->why, ERR_INVAL,
                                   "'%s' needs no rescue: enough of its replicas are reachable, "
                                   "and one of them has all changes. See: pactfs volume show %s",
                                   rescue->name, rescue->name)
                         : OK;
}

static enum err judge(struct rescue *rescue)
{
    const struct cell_volume *volume = volume_of(rescue->ask->cell, rescue->uuid);
    if (!volume)
        return err_say(&rescue->why, ERR_NO_VOLUME, "The volume is gone.");
    enum err err = judge_need(rescue, volume);
    rescue->chosen = newest(&rescue->survey, volume);
    if (err == OK && rescue->wished)
        err = judge_wished(rescue, volume);
    if (err != OK)
        return err;
    if (!rescue->chosen)
        return err_say(&rescue->why, ERR_NO_VIEW,
                       "No complete replica of '%s' is reachable. Start the nodes that have one.",
                       rescue->name);
    if (rescue->votes)
        return wire_require(versions_of(&rescue->survey.cell->versions, rescue->chosen->node),
                            WIRE_FEATURE_VOTE_RESCUE, name_of(rescue, rescue->chosen->node),
                            &rescue->why);
    return OK;
}

/* --- the change --- */

static void finish(struct rescue *rescue, enum err err)
{
    json_t *rows = json_array();
    for (uint32_t i = 0; i < rescue->survey.count && err == OK; i++) {
        const struct copy_row *row = &rescue->survey.rows[i];
        bool served = view_has(&rescue->view, row->node) && !row->witness && row != rescue->chosen;
        json_t *json = json_pack("{s:I, s:s, s:s, s:b, s:s}", "node", (json_int_t)row->node, "name",
                                 name_of(rescue, row->node), "state", state_names[row->state],
                                 "member", served, "trouble", row->trouble);
        if (is_complete(row) || row->state == COPY_WITNESS)
            json_object_set_new(json, "last", report_stamp(row->last));
        json_array_append_new(rows, json);
    }
    if (err == OK)
        ask_finish(rescue->ask,
                   json_pack("{s:b, s:b, s:I, s:O, s:o, s:s*}", "ok", 1, "chunks", rescue->chunks,
                             "node", (json_int_t)rescue->chosen->node, "replicas", rows, "view",
                             report_view(rescue->next.number ? &rescue->next : &rescue->view),
                             "left_for", migration_left_for(rescue->ask->cell, rescue->uuid)));
    else if (rescue->why.text[0])
        ask_fail(rescue->ask, err, "%s", rescue->why.text);
    else
        ask_fail_registry(rescue->ask, err);
    json_decref(rows);
    free(rescue);
}

static enum err rescue_make(struct edit *edit)
{
    struct rescue *rescue = (struct rescue *)edit;
    const struct cell_volume *volume = volume_of(edit->cell, rescue->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || !volume->revision || volume->record.deleted ||
        !volume_names(volume, rescue->chosen->node) ||
        volume->view_revision != rescue->view_revision)
        return err_say(&rescue->why, ERR_CONFLICT,
                       "The state of '%s' has changed meanwhile; try again.", rescue->name);
    INVARIANT(is_complete(rescue->chosen)); /* R3 */
    rescue->next = (struct view){.number = rescue->view.number + 1,
                                 .lapse = rescue->view.number + 1,
                                 .primary = rescue->chosen->node,
                                 .count = 1,
                                 .members = {rescue->chosen->node}};
    migration_rescue(edit, volume, &rescue->next);
    edit_expect(edit, record_key_uuid(key, "volume", rescue->uuid), volume->revision);
    if (cell_has_chunks(volume)) { /* chunks/hold.h, HD1 */
        struct record_volume record = volume->record;
        record.chunks_held = true;
        edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    }
    edit_expect(edit, record_key_uuid(key, "view", rescue->uuid), rescue->view_revision); /* R2 */
    edit_put(edit, key, record_encode_view(&rescue->next, &edit->arena));
    return OK;
}

static void unfenced(void *ctx, enum err err, json_t *answer)
{
    struct rescue *rescue = ctx;
    if (err != OK || !json_get_true(answer, "ok")) {
        const char *why = err == OK ? json_get_string(answer, "error") : NULL;
        err =
            err_say(&rescue->why, ERR_UNREACHABLE,
                    "The replica of '%s' on %s may still be fenced (%s). Run the rescue "
                    "again.",
                    rescue->name, name_of(rescue, rescue->chosen->node), why ? why : err_text(err));
    }
    finish(rescue, err);
}

/* R4 */
static void unfence(struct rescue *rescue)
{
    char uuid[33];
    record_uuid_print(rescue->uuid, uuid);
    json_t *request = json_pack("{s:s, s:s}", "request", "replica-unfence", "volume", uuid);
    call_node(rescue->ask->cell, rescue->chosen->node,
              &(struct call_options){
                  .json = request, .timeout_ms = CELL_ANSWER_MS, .done = unfenced, .ctx = rescue});
}

void request_replica_unfence(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    enum err err = volume->host ? host_unfence(volume->host) : ERR_NOENT;
    if (err == OK)
        ask_finish(ask, json_pack("{s:b}", "ok", 1));
    else
        ask_fail(ask, err, "cannot remove its file 'fenced': %s", err_text(err));
}

static void rescued(struct edit *edit, enum err err)
{
    struct rescue *rescue = (struct rescue *)edit;
    if (err == OK)
        journal_error(
            "volume %s: rescue: node %u continues alone; the members of view %llu are lost",
            rescue->name, rescue->chosen->node, (unsigned long long)rescue->view.number);
    if (err == OK && copy_waits(rescue->chosen->state) && rescue->chosen->state != COPY_DOUBTS)
        unfence(rescue);
    else
        finish(rescue, err);
}

/* --- what the replicas say --- */

static void all_answered(struct survey *survey)
{
    struct rescue *rescue = OWNER(survey, struct rescue, survey);
    enum err err = judge(rescue);
    if (err != OK || !json_object_get(rescue->ask->json, "view"))
        finish(rescue, err);
    else
        edit_begin(&rescue->edit);
}

/* Whether there is something to look at. */
static bool may_begin(struct ask *ask, const struct cell_volume *volume)
{
    const json_t *seen = json_object_get(ask->json, "view");
    const char *name = volume->record.name;
    struct store_error why;
    if (volume->record.deleted)
        ask_fail(ask, ERR_NO_VOLUME,
                 "The volume '%s' was deleted. Restore it with: pactfs volume restore %s", name,
                 name);
    else if (trusts_nobody(volume))
        ask_fail(
            ask, ERR_NOTSUP,
            "No single replica of '%s' is trusted, so none can continue alone. Start the nodes "
            "that are down; to replace one that is lost: pactfs volume set %s --on NODE,NODE...",
            name, name);
    else if (volume->sound && contract_is_lazy(&volume->contract))
        ask_fail(ask, ERR_NOTSUP,
                 "Each replica of '%s' works on its own, so there is nothing to rescue: mount the "
                 "volume where one of them is reachable; see: pactfs volume show %s",
                 name, name);
    else if (volume->sound && contract_offers(&volume->contract, FEATURE_RESCUE, name, &why) != OK)
        ask_fail(ask, ERR_NOTSUP, "%s.", why.text);
    else if (!volume->view.number)
        ask_fail(ask, ERR_NO_VIEW, "'%s' was never served, so there is nothing to rescue.", name);
    else if (seen && json_integer_value(seen) != (json_int_t)volume->view.number)
        ask_fail(ask, ERR_CONFLICT, "The state of '%s' has changed meanwhile; try again.", name);
    else
        return true;
    return false;
}

void request_volume_rescue(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (!volume || !may_begin(ask, volume))
        return;
    struct cell_node *node = json_object_get(ask->json, "node") ? ask_node(ask, "node") : NULL;
    if (!node && json_object_get(ask->json, "node"))
        return;
    struct rescue *rescue = ask_edit(sizeof *rescue, ask, rescue_make, rescued);
    rescue->ask = ask;
    memcpy(rescue->uuid, volume->record.identity.uuid, sizeof rescue->uuid);
    memcpy(rescue->name, volume->record.name, sizeof rescue->name);
    rescue->view = volume->view;
    rescue->view_revision = volume->view_revision;
    rescue->wished = node ? node->record.number : 0;
    rescue->votes = volume->sound && contract_traits(&volume->contract)->quorum;
    rescue->chunks = cell_has_chunks(volume);
    rescue->survey = (struct survey){.cell = ask->cell, .done = all_answered};
    survey_begin(&rescue->survey, volume);
}
