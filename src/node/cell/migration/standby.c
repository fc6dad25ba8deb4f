/* SPDX-License-Identifier: MIT
 *
 * standby.c: the state of a standby (core/migration/standby.h), and the requests that show and
 * promote it.
 */
#include "core/migration/standby.h"

#include <stdio.h>

#include "core/base/text.h"
#include "io/json.h"
#include "node/cell/migration/private.h"

#define SECOND_NS  INT64_C(1000000000)
#define STALE_NS   (300 * SECOND_NS)
#define PRESENT_NS (3000 * CELL_MS) /* since a primary has answered */

enum standby_role move_role(const struct move *move)
{
    const struct transfer t = move_records(move);
    return standby_role(&t);
}

static bool is_split(const struct move *move, struct partner *out)
{
    return move && partner_split(move->cell->catalog, move->uuid, out);
}

bool standby_is_shown(const struct move *move)
{
    struct partner partner;
    return move_role(move) != STANDBY_NONE || is_split(move, &partner);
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
    struct standby_report report;
    struct arena *arena;
    struct text text;
    bool stalled;
};

static double seconds_since(int64_t then, int64_t now)
{
    return now > then ? (double)(now - then) / 1e9 : 0;
}

/* Either clock may be behind, so the later one gives the age. */
static int64_t later_clock(const struct move *move, const struct standby_state *state)
{
    const int64_t wall = cell_wall(move->cell);
    return state->source_now > wall ? state->source_now : wall;
}

/* False: this node is not the source's primary. */
static bool source_progress(const struct move *move, struct departure_progress *out)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    if (!volume || volume->view.primary != move->cell->file.node)
        return false;
    departure_progress(move->departure, out);
    return true;
}

static void add_age(struct summary *summary, int64_t as_of, int64_t now)
{
    const double seconds = seconds_since(as_of, now);
    summary->report.as_of = (struct seconds){true, (double)as_of / 1e9};
    summary->report.age_s = (struct seconds){true, seconds};
    summary->stalled |= now - as_of > STALE_NS;
    if (seconds < 120)
        text_add(&summary->text, "complete as of %.1f s ago", seconds);
    else if (seconds < 2 * 3600)
        text_add(&summary->text, "complete as of %.1f min ago", seconds / 60);
    else
        text_add(&summary->text, "complete as of %.1f h ago", seconds / 3600);
}

/* Commands for the other cell have no "pactfs", or a hint would give them the home of this one. */
__attribute__((format(printf, 2, 3))) static void add_remedy(struct summary *summary,
                                                             const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    summary->report.remedy = report_vtext(summary->arena, format, arguments);
    va_end(arguments);
}

/* False: the other cell is not known to have forgotten the standby. */
static bool add_forgotten(const struct move *move, const struct migration *record,
                          struct summary *summary)
{
    if (!contacts_forgotten(&move->cell->migration->contacts, move->uuid, record->serial))
        return false;
    text_add(&summary->text, "; the other cell has forgotten the standby, as after a restore");
    summary->report.forgotten = true;
    return true;
}

static void describe_source(const struct move *move, struct summary *summary)
{
    struct departure_progress now;
    if (!source_progress(move, &now)) {
        text_add(&summary->text, "only the volume's primary knows its age");
        return;
    }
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
    summary->report.connected = flag_of(now.heard);
    summary->report.held_up = flag_of(now.obstacle);
    summary->report.heard_replicas = count_of(now.heard);
    summary->report.whole_replicas = count_of(now.whole);
    summary->report.received_bytes = count_of(now.received);
    summary->stalled |=
        now.silent_ns > MIGRATION_STALLED_NS || (now.obstacle && !now.switches) ||
        (now.as_of && now.whole < move->out.count && now.lacking_ns > MIGRATION_STALLED_NS);
    if (now.silent_ns > MIGRATION_STALLED_NS && add_forgotten(move, &move->out, summary))
        add_remedy(summary, "Make the cell '%s' the standby again: pactfs standby rejoin %s",
                   move->out.other.name, move->out.name);
    else if (summary->stalled)
        add_remedy(summary,
                   "Check the nodes and disks of the cell '%s', and their link "
                   "to this cell. The standby then catches up by itself.",
                   move->out.other.name);
}

static void describe_target(const struct move *move, struct summary *summary)
{
    const struct arrival *arrival = standby_here(move);
    const struct standby_state now =
        arrival ? standby_state(arrival)
                : (struct standby_state){.as_of = move->in.anchor.point.as_of};
    if (now.as_of)
        add_age(summary, now.as_of, later_clock(move, &now));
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
    summary->report.connected = flag_of(connected);
    if (move->promotion.told_ns && cell_now(move->cell) - move->promotion.told_ns < PRESENT_NS)
        summary->report.reason = report_text(summary->arena, "%s", move->promotion.reason.text);
    summary->report.catching_up = flag_of(now.catches_up);
    summary->stalled |= now.full || now.unserved_ns > MIGRATION_STALLED_NS;
    if (now.unserved_ns > MIGRATION_STALLED_NS && add_forgotten(move, &move->in, summary))
        add_remedy(summary,
                   "This cell may have changes that the cell '%s' has lost. "
                   "To serve them: pactfs standby promote %s --force",
                   move->in.other.name, move->in.name);
    else if (summary->stalled && connected)
        add_remedy(summary, "Check the nodes and disks of this cell, and the link's speed.");
    else if (summary->stalled)
        add_remedy(summary,
                   "Check the cell '%s', and the link to it. If it is lost: "
                   "pactfs standby promote %s --force",
                   move->in.other.name, move->in.name);
}

static void add_split(struct summary *summary, const char *cell)
{
    summary->stalled = true;
    summary->report.split = report_text(summary->arena, "%s", cell);
    add_remedy(summary, "The two volumes diverge. Copy the changes of one to the "
                        "other, and delete the first.");
}

static void describe_promoted(const struct move *move, struct summary *summary)
{
    const struct migration *in = &move->in;
    struct partner partner;
    summary->stalled = move_is_overdue(move, in);
    if (in_state(in) == IN_SPLIT || (is_split(move, &partner) && partner.serial == in->serial)) {
        text_add(&summary->text,
                 "the old cell has gone on without this one, and serves the volume too");
        add_split(summary, in->other.name);
        return;
    }
    text_add(&summary->text, "served here, without a standby; the old cell %s",
             in_state(in) == IN_FORCED ? "has not heard of the promotion" : "has stopped");
    add_remedy(summary,
               "When the cell '%s' runs, make it the standby: pactfs standby "
               "rejoin %s",
               in->other.name, in->name);
}

static void describe_former(const struct move *move, struct summary *summary)
{
    summary->stalled = move_is_overdue(move, &move->out);
    text_add(&summary->text, "stopped, because its standby was promoted%s",
             move->out.forced ? "; if a replica here has later changes, it goes into quarantine "
                                "once its disk has room"
                              : "");
    add_remedy(summary,
               "To make this cell the standby, run `standby rejoin %s` in the "
               "cell '%s'.",
               move->out.name, move->out.other.name);
}

/* Of an earlier standby, whose record is cancelled or replaced. */
static void describe_split(const struct partner *partner, struct summary *summary)
{
    text_add(&summary->text, "%sthe cell '%s' serves the volume too, since %s",
             text_string(&summary->text)[0] ? "; " : "", partner->name,
             partner->side == SIDE_SOURCE ? "a deleted standby was promoted there"
                                          : "it has gone on after the promotion of this one");
    add_split(summary, partner->name);
}

static bool is_outdated(const struct move *move, const struct migration *record,
                        struct partner *partner)
{
    return partner_of(move->cell->catalog, move->uuid, record->serial, partner) &&
           partner->verdict == PARTNER_OUTDATED;
}

/* Its remedy replaces that of the role. */
static void add_outdated(const struct move *move, const struct migration *record,
                         struct summary *summary)
{
    struct partner partner;
    if (!is_outdated(move, record, &partner))
        return;
    summary->stalled = true;
    text_add(&summary->text, "; this cell has gone back to an earlier state, as after a restore");
    summary->report.outdated = true;
    add_remedy(summary,
               "The cell '%s' may have changes that this one has lost. To serve them, "
               "run `standby promote %s --force` there. To give them up, run `standby "
               "delete %s --force` there.",
               partner.name, record->name, record->name);
}

static void describe_role(const struct move *move, struct summary *summary)
{
    static const struct {
        enum standby_word word;
        void (*describe)(const struct move *move, struct summary *summary);
    } roles[] = {[STANDBY_SOURCE] = {ROLE_IS_SOURCE, describe_source},
                 [STANDBY_TARGET] = {ROLE_IS_STANDBY, describe_target},
                 [STANDBY_PROMOTED] = {ROLE_IS_PROMOTED, describe_promoted},
                 [STANDBY_FORMER] = {ROLE_IS_FORMER, describe_former}};
    const enum standby_role role = move_role(move);
    INVARIANT(roles[role].describe);
    const struct migration *record =
        role == STANDBY_SOURCE || role == STANDBY_FORMER ? &move->out : &move->in;
    summary->report = (struct standby_report){.known = true,
                                              .volume = record->name,
                                              .role.is = roles[role].word,
                                              .cell = record->other.name,
                                              .replicas = count_of(record->count)};
    if (migration_decided(record))
        summary->report.forced = flag_of(record->forced);
    roles[role].describe(move, summary);
    add_outdated(move, record, summary);
}

struct standby_report standby_report_of(const struct move *move, struct arena *arena)
{
    struct summary summary = {.arena = arena};
    struct partner partner;
    if (!move || !standby_is_shown(move))
        return summary.report;
    const bool splits = is_split(move, &partner);
    if (move_role(move) != STANDBY_NONE)
        describe_role(move, &summary);
    else if (splits)
        summary.report =
            (struct standby_report){.known = true,
                                    .volume = volume_of(move->cell, move->uuid)->record.name,
                                    .role.is = ROLE_IS_SPLIT,
                                    .cell = report_text(arena, "%s", partner.name),
                                    .replicas = count_of(0)};
    if (splits && (move_role(move) != STANDBY_PROMOTED || partner.serial != move->in.serial))
        describe_split(&partner, &summary);
    summary.report.text = report_text(arena, "%s", text_string(&summary.text));
    summary.report.stalled = flag_of(summary.stalled);
    text_free(&summary.text);
    return summary.report;
}

/* Without a recovery point, the standby is as old as its record. */
bool migration_standby_age(const struct cell *cell, const struct cell_volume *volume,
                           double *seconds)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    struct departure_progress progress;
    if (!move)
        return false;
    if (move_role(move) == STANDBY_SOURCE && source_progress(move, &progress)) {
        *seconds =
            seconds_since(progress.as_of ? progress.as_of : move->out.changed, cell_wall(cell));
        return true;
    }
    const struct arrival *arrival = standby_here(move);
    const struct standby_state state =
        arrival ? standby_state(arrival) : (struct standby_state){.as_of = 0};
    *seconds = state.as_of ? seconds_since(state.as_of, later_clock(move, &state))
                           : seconds_since(move->in.changed, cell_wall(cell));
    return arrival || move_role(move) == STANDBY_PROMOTED;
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
            standby_is_shown(move_of(ask->cell, v->record.identity.uuid)))
            json_array_append_new(names, json_string(v->record.name));
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "volumes", names));
}

struct move *standby_asked(struct ask *ask)
{
    const char *name = ask_text(ask, "volume", RECORD_NAME_MAX);
    struct move *move = name ? move_named(ask->cell, name, volume_named(ask->cell, name)) : NULL;
    if (!name || standby_is_shown(move))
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
    LOCAL_ARENA(arena);
    const struct standby_report state = standby_report_of(move, &arena);
    json_t *answer = REPORT_WRITE(standby_report, &state);
    json_object_set_new(answer, "ok", json_true());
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
static void renew_promotion(struct ask *ask, struct move *move, struct arrival *arrival)
{
    const uint64_t now = cell_now(move->cell);
    if (!move->promotion.began_ns || now - move->promotion.renewed_ns > STANDBY_REQUEST_NS) {
        move->promotion.began_ns = now;
        ask->only_plans = false;
    }
    move->promotion.renewed_ns = now;
    if (move->settings.agreed_ns >= move->promotion.began_ns)
        standby_promote(arrival);
    settings_ask(move);
    if (now - move->promotion.asked_ns >= PLANE_TICK_NS) {
        move->promotion.asked_ns = now;
        settings_ask_all(move);
    }
}

void request_standby_promote(struct ask *ask)
{
    ask->only_plans = true; /* the command repeats it; only the first one is logged */
    struct move *move = at_expert(ask);
    struct arrival *arrival = move ? standby_here(move) : NULL;
    struct partner partner;
    /* Starting a node would not help, and --force would give up what the other cell has. */
    if (arrival && is_outdated(move, &move->in, &partner))
        arrival = NULL;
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
        renew_promotion(ask, move, arrival);
    if (move)
        answer_state(ask, move);
}
