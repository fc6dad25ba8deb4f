/* SPDX-License-Identifier: MIT
 *
 * standby.c: the state of a standby (core/migration/standby.h), and the requests that show and
 * promote it.
 *
 *     {"volume", "role": "source" | "standby" | "promoted" | "former", "cell": the other one,
 *      "text", "stalled", "replicas", "as_of"?: Unix time, "age_s"?, "remedy"?,
 *      "connected"?, "catching_up"?; at the source "heard_replicas"?, "whole_replicas"?,
 *      "received_bytes"?, "held_up"?; after a promotion "forced"}
 */
#include "core/migration/standby.h"

#include <stdio.h>

#include "core/base/text.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/migration/private.h"

#define SECOND_NS  INT64_C(1000000000)
#define STALE_NS   (300 * SECOND_NS)
#define PRESENT_NS (3000 * CELL_MS) /* since a primary has answered */

enum standby_role move_role(const struct move *move)
{
    const struct transfer t = move_records(move);
    return standby_role(&t);
}

/* This node's part of the standby; NULL: it has none now. */
static struct arrival *standby_here(const struct move *move)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    return volume && move_role(move) == STANDBY_TARGET ? migration_arrival(volume, move->cell)
                                                       : NULL;
}

/* --- the state --- */

struct summary {
    json_t *json;
    struct text text;
    bool stalled;
};

static void add_age(struct summary *summary, int64_t as_of, int64_t now)
{
    const double seconds = now > as_of ? (double)(now - as_of) / 1e9 : 0;
    json_object_set_new(summary->json, "as_of", json_real((double)as_of / 1e9));
    json_object_set_new(summary->json, "age_s", json_real(seconds));
    summary->stalled |= now - as_of > STALE_NS;
    if (seconds < 120)
        text_add(&summary->text, "complete as of %.1f s ago", seconds);
    else if (seconds < 2 * 3600)
        text_add(&summary->text, "complete as of %.1f min ago", seconds / 60);
    else
        text_add(&summary->text, "complete as of %.1f h ago", seconds / 3600);
}

/* Commands for the other cell have no "pactfs", or a hint would give them the home of this one. */
static void add_remedy(const struct summary *summary, json_t *sentence)
{
    json_object_set_new(summary->json, "remedy", sentence);
}

static void describe_source(const struct move *move, struct summary *summary)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    struct departure_progress now;
    if (!volume || volume->view.primary != move->cell->file.node) {
        text_add(&summary->text, "only the volume's primary knows its age");
        return;
    }
    departure_progress(move->departure, &now);
    if (now.as_of)
        add_age(summary, now.as_of, cell_wall(move->cell));
    else if (now.heard)
        text_add(&summary->text, "not complete yet; %llu MiB sent",
                 (unsigned long long)(now.received >> 20));
    else
        text_add(&summary->text, "its age is not known");
    if (!now.heard)
        text_add(&summary->text, "; the standby does not answer");
    else if (now.as_of && now.whole < move->out.count)
        text_add(&summary->text, "; on %u of %u replicas", now.whole, move->out.count);
    text_add(&summary->text, "%s%s%s", now.switches ? "; it is being promoted" : "",
             now.obstacle ? "; held up: " : "", now.obstacle ? now.obstacle : "");
    json_object_set_new(summary->json, "connected", json_boolean(now.heard));
    json_object_set_new(summary->json, "held_up", json_boolean(now.obstacle));
    json_object_set_new(summary->json, "heard_replicas", json_number(now.heard));
    json_object_set_new(summary->json, "whole_replicas", json_number(now.whole));
    json_object_set_new(summary->json, "received_bytes", json_number(now.received));
    summary->stalled |= now.silent_ns > MIGRATION_STALLED_NS || (now.obstacle && !now.switches);
    if (summary->stalled)
        add_remedy(summary,
                   json_sprintf("Check the nodes and disks of the cell '%s', and their link "
                                "to this cell. The standby then catches up by itself.",
                                move->out.other.name));
}

/* Either clock may be behind, so the later one gives the age. */
static void describe_target(const struct move *move, struct summary *summary)
{
    const struct arrival *arrival = standby_here(move);
    const struct standby_state now =
        arrival ? standby_state(arrival)
                : (struct standby_state){.as_of = move->in.anchor.point.as_of};
    const int64_t wall = cell_wall(move->cell);
    if (now.as_of)
        add_age(summary, now.as_of, now.source_now > wall ? now.source_now : wall);
    else
        text_add(&summary->text, "not complete yet");
    if (!arrival)
        return;
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    const bool connected =
        now.source_now &&
        now.unserved_ns < PRESENT_NS + contract_timing(&volume->contract).heartbeat;
    text_add(&summary->text, "%s%s%s",
             !connected       ? "; the source does not answer"
             : now.catches_up ? "; catching up"
                              : "",
             now.full ? "; a disk here is full" : "",
             move->settings.refused ? "; this cell cannot serve the source's new contract" : "");
    json_object_set_new(summary->json, "connected", json_boolean(connected));
    json_object_set_new(summary->json, "catching_up", json_boolean(now.catches_up));
    summary->stalled |= now.full || now.unserved_ns > MIGRATION_STALLED_NS;
    if (summary->stalled && connected)
        add_remedy(summary,
                   json_string("Check the nodes and disks of this cell, and the link's speed."));
    else if (summary->stalled)
        add_remedy(summary, json_sprintf("Check the cell '%s', and the link to it. If it is lost: "
                                         "pactfs standby promote %s --force",
                                         move->in.other.name, move->in.name));
}

static void describe_promoted(const struct move *move, struct summary *summary)
{
    const struct migration *in = &move->in;
    summary->stalled = move_is_overdue(move, in) || in->taken_back;
    if (in->taken_back) {
        text_add(&summary->text,
                 "the old cell has gone on without this one, and serves the volume too");
        add_remedy(summary, json_string("The two volumes diverge. Copy the changes of one to the "
                                        "other, and delete the first."));
        return;
    }
    text_add(&summary->text, "served here, without a standby; the old cell %s",
             in->state == MIGRATION_DONE || !in->forced ? "has stopped"
                                                        : "has not heard of the promotion");
    add_remedy(summary, json_sprintf("When the cell '%s' runs, make it the standby: pactfs standby "
                                     "rejoin %s",
                                     in->other.name, in->name));
}

static void describe_former(const struct move *move, struct summary *summary)
{
    summary->stalled = move_is_overdue(move, &move->out);
    text_add(&summary->text, "stopped, because its standby was promoted%s",
             move->out.forced ? "; changes that it lacked are in quarantine here" : "");
    add_remedy(summary,
               json_sprintf("To make this cell the standby, run `standby rejoin %s` in the "
                            "cell '%s'.",
                            move->out.name, move->out.other.name));
}

json_t *standby_json(const struct move *move)
{
    static const struct {
        const char *name;
        void (*describe)(const struct move *move, struct summary *summary);
    } roles[] = {[STANDBY_SOURCE] = {"source", describe_source},
                 [STANDBY_TARGET] = {"standby", describe_target},
                 [STANDBY_PROMOTED] = {"promoted", describe_promoted},
                 [STANDBY_FORMER] = {"former", describe_former}};
    const enum standby_role role = move_role(move);
    void (*const describe)(const struct move *move, struct summary *summary) = roles[role].describe;
    if (!move || !describe)
        return NULL;
    const struct migration *record =
        role == STANDBY_SOURCE || role == STANDBY_FORMER ? &move->out : &move->in;
    struct summary summary = {
        .json = json_pack("{s:s, s:s, s:s, s:o}", "volume", record->name, "role", roles[role].name,
                          "cell", record->other.name, "replicas", json_number(record->count))};
    if (migration_decided(record))
        json_object_set_new(summary.json, "forced", json_boolean(record->forced));
    describe(move, &summary);
    json_object_set_new(summary.json, "text", json_name(text_string(&summary.text)));
    json_object_set_new(summary.json, "stalled", json_boolean(summary.stalled));
    text_free(&summary.text);
    return summary.json;
}

/* Without a recovery point, the standby is as old as its record. */
bool migration_standby_age(const struct cell *cell, const struct cell_volume *volume,
                           double *seconds)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    json_t *state = standby_json(move);
    const bool knows =
        move && (json_object_get(state, "connected") || move_role(move) == STANDBY_PROMOTED);
    if (knows && json_object_get(state, "age_s"))
        *seconds = json_real_value(json_object_get(state, "age_s"));
    else if (knows)
        *seconds = (double)(cell_wall(cell) -
                            (move_role(move) == STANDBY_SOURCE ? move->out : move->in).changed) /
                   1e9;
    json_decref(state);
    return knows;
}

/* --- requests --- */

void request_standby_list(struct ask *ask)
{
    if (!migration_known(ask->cell)) {
        ask_fail_registry(ask, ERR_REGISTRY);
        return;
    }
    json_t *names = json_array();
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v; v = v->next)
        if (v->revision && !v->record.deleted &&
            move_role(move_of(ask->cell, v->record.identity.uuid)) != STANDBY_NONE)
            json_array_append_new(names, json_string(v->record.name));
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "volumes", names));
}

struct move *standby_asked(struct ask *ask)
{
    const char *name = ask_text(ask, "volume", RECORD_NAME_MAX);
    struct move *move = name ? move_named(ask->cell, name, volume_named(ask->cell, name)) : NULL;
    if (!name || move_role(move) != STANDBY_NONE)
        return move;
    if (!migration_known(ask->cell))
        ask_fail_registry(ask, ERR_REGISTRY);
    else if (ask_volume(ask))
        ask_fail(ask, ERR_NOENT,
                 "The volume '%s' has no standby. To make one: pactfs standby create %s --to CODE",
                 name, name);
    return NULL;
}

/* The node that knows most, or this one. */
static uint32_t expert(const struct move *move)
{
    const struct cell *cell = move->cell;
    const struct cell_volume *volume = volume_of(cell, move->uuid);
    uint32_t node = cell->file.node;
    if (move_role(move) == STANDBY_SOURCE && volume)
        node = volume->view.primary;
    else if (move_role(move) == STANDBY_TARGET && !standby_here(move))
        node = move_running_replica(move);
    return node_alive(cell, node) ? node : cell->file.node;
}

/* NULL: the request has been forwarded, or failed. */
static struct move *at_expert(struct ask *ask)
{
    struct move *move = standby_asked(ask);
    if (!move || expert(move) == ask->cell->file.node || json_object_get(ask->json, "forwarded"))
        return move;
    ask_forward(ask, expert(move), MIGRATION_ASK_MS);
    return NULL;
}

static void answer_state(struct ask *ask, const struct move *move)
{
    json_t *answer = json_pack("{s:b}", "ok", 1), *state = standby_json(move);
    json_object_update(answer, state);
    json_decref(state);
    ask_finish(ask, answer);
}

void request_standby_state(struct ask *ask)
{
    const struct move *move = at_expert(ask);
    if (move)
        answer_state(ask, move);
}

/* The source is asked to switch only when the settings that it had at the beginning are here (SS1).
 * The questions go on, because a drain can take long. */
static void renew_promotion(struct move *move, struct arrival *arrival)
{
    const uint64_t now = cell_now(move->cell);
    if (!move->promotion.began_ns || now - move->promotion.renewed_ns > STANDBY_REQUEST_NS) {
        move->promotion.began_ns = now;
        journal("volume %s: an administrator requests the promotion of its standby", move->in.name);
    }
    move->promotion.renewed_ns = now;
    if (move->settings.agreed_ns >= move->promotion.began_ns)
        standby_promote(arrival);
    settings_ask(move);
}

void request_standby_promote(struct ask *ask)
{
    struct move *move = at_expert(ask);
    struct arrival *arrival = move ? standby_here(move) : NULL;
    for (uint32_t i = 0; arrival && i < move->in.count; i++) {
        if (node_alive(ask->cell, move->in.replicas[i]))
            continue;
        ask_fail(
            ask, ERR_NO_VIEW,
            "A planned promotion needs all replicas of the standby, and node %s is down. Start "
            "it, or add --force.",
            catalog_node_name(ask->cell->catalog, move->in.replicas[i]));
        return;
    }
    if (arrival && !ask->dry_run)
        renew_promotion(move, arrival);
    if (move)
        answer_state(ask, move);
}
