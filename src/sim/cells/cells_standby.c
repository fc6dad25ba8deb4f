/* SPDX-License-Identifier: MIT
 *
 * cells_standby.c: with the option `standby-ms`, each move of the system "cells" is a standby
 * (core/migration/standby.h). The source's log outruns it now and then, and it is promoted after a
 * while.
 *
 * Invariants
 *   CL3  Once a standby has shown a time, one of its replicas is whole, and has all that was
 *        committed before that time. A forced promotion chooses such a replica.
 *   CL4  A node does not serve once it has heard of a forced promotion, or has heard the promoted
 *        cell after a rescue. Without faults, two cells do not both serve for longer than
 *        BOTH_SERVE_NS, even if only one of them can call the other. If the source has deleted the
 *        standby, both report the split by then. No cell reports a split that there is not.
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/migration/standby.h"
#include "core/replica/group.h"
#include "sim/cells/cells.h"

#define MS            UINT64_C(1000000)
#define BOTH_SERVE_NS (10000 * MS)

static uint64_t option(const struct cells *cells, const char *key)
{
    return scenario_option_number(cells->system.run->scenario, key, 0);
}

static uint32_t draw_below(struct cells *cells, uint64_t bound)
{
    return chance_below(&cells->operator.chance, (uint32_t)bound);
}

static struct cluster *target_of(const struct cells *cells)
{
    return cells->clusters[(cells->standby.source + 1) % cells->count];
}

/* NULL: the node takes no part in the present standby now. */
static struct arrival *arrival_of(const struct cells *cells, const struct cluster_node *node)
{
    struct arrival *arrival = node->base.up ? cells_arrival(node) : NULL;
    return arrival && migration_stands_by(arrival_record(arrival)) &&
                   arrival_record(arrival)->serial == cells->standby.serial
               ? arrival
               : NULL;
}

/* --- CL3 --- */

static int64_t latest_clock(const struct cluster *cluster)
{
    uint64_t latest = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct env *env = cluster->nodes[i].base.env;
        if (env && env->ops->wall_ns(env) > latest)
            latest = env->ops->wall_ns(env);
    }
    return (int64_t)latest;
}

/* What the source has lost in a lapse, its standby need not have. */
static void note_commit(struct cells *cells)
{
    struct cells_standby *s = &cells->standby;
    const struct cluster_node *primary = cluster_primary(cells->clusters[s->source]);
    struct rm_status status;
    if (!primary)
        return;
    rm_status(primary->base.manager, &status);
    if (status.view.lapse != s->lapse)
        s->commit_count = s->shown_count = 0;
    s->lapse = status.view.lapse;
    if (s->commit_count && !stamp_less(s->commits[s->commit_count - 1].stamp, status.committed))
        return;
    s->commits = grow(s->commits, s->commit_count, &s->commit_room, sizeof *s->commits);
    s->commits[s->commit_count++] =
        (struct timed_commit){latest_clock(primary->cluster), status.committed};
}

static void note_shown(struct cells_standby *s, int64_t as_of)
{
    s->has_shown |= as_of != 0;
    while (s->shown_count < s->commit_count && s->commits[s->shown_count].time < as_of)
        s->shown_count++;
}

static bool has_what_was_shown(const struct cells_standby *s, const struct cluster_node *node)
{
    const struct bytes note = store_note(node->base.store);
    return note.len && note.data[0] == 'W' &&
           (!s->shown_count ||
            !stamp_less(store_last_stamp(node->base.store), s->commits[s->shown_count - 1].stamp));
}

/* A node that is down is judged when it has started again. */
static void check_whole_copy(struct cells *cells)
{
    const struct cluster *target = target_of(cells);
    bool stands_by = false, exists = false;
    for (uint32_t i = 0; i < target->node_count; i++) {
        const struct arrival *arrival = arrival_of(cells, &target->nodes[i]);
        stands_by |= arrival != NULL;
        if (arrival)
            note_shown(&cells->standby, standby_state(arrival).as_of);
    }
    for (uint32_t i = 0; i < target->node_count; i++)
        exists |=
            !target->nodes[i].base.up || has_what_was_shown(&cells->standby, &target->nodes[i]);
    if (stands_by && cells->standby.has_shown && !exists)
        run_broken(cells->system.run, "standby", "no replica is whole, and as new as was shown");
}

/* --- CL4 --- */

void standby_heard(struct cells *cells, const struct cluster_node *node)
{
    if (cluster_primary(node->cluster) == node)
        run_broken(cells->system.run, "one cell",
                   "node %u serves after it has heard of a promotion", node->number);
}

static void check_one_remains(struct cells *cells)
{
    struct run *run = cells->system.run;
    if (!run->healed || !cluster_primary(cells->clusters[0]) ||
        !cluster_primary(cells->clusters[1]))
        cells->standby.excused_ns = sim_now(run->sim);
    if (sim_now(run->sim) - cells->standby.excused_ns <= BOTH_SERVE_NS)
        return;
    if (!cells_have_parted(cells))
        run_broken(run, "one cell", "two connected cells keep serving");
    else if (!contact_reports_split(cells))
        run_broken(run, "one cell", "two connected cells serve, and do not both report it");
    cells->standby.excused_ns = sim_now(run->sim);
}

void standby_stepped(struct cells *cells)
{
    if (!cells->standby.serial)
        return;
    note_commit(cells);
    if (cells->holder == cells->standby.source)
        check_whole_copy(cells);
    check_one_remains(cells);
}

/* --- the operator --- */

struct forcing {
    struct volume_rescue rescue; /* first */
    struct survey survey;
};

static void forced(struct edit *edit, enum err err)
{
    struct cells *cells = (struct cells *)(void *)edit->cell;
    run_say(cells->system.run, "operator", "forces the promotion: %s", err_name(err));
    cells->operator.busy = false;
    free(edit);
}

/* False: not all replicas answer. */
static bool take_survey(const struct cells *cells, struct survey *survey)
{
    const struct cluster *target = target_of(cells);
    for (struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const struct arrival *arrival =
            arrival_of(cells, &target->nodes[row->node - target->place.first]);
        struct rm_status status = {.part = "arriving"};
        if (!arrival)
            return false;
        status.whole = standby_is_eligible(arrival, &status.last);
        survey_note(row, &status);
    }
    return true;
}

static void force(struct cells *cells)
{
    const struct cluster *target = target_of(cells);
    struct plane *plane = &cells->operator.planes[(cells->standby.source + 1) % cells->count];
    struct forcing *forcing = edit_new(sizeof *forcing, plane, volume_rescue_make, forced);
    struct volume_rescue *rescue = &forcing->rescue;
    rescue->survey = &forcing->survey;
    survey_init(&forcing->survey, plane, catalog_volume(&plane->catalog, cells->identity.uuid));
    if (!take_survey(cells, &forcing->survey) || volume_rescue_choose(rescue) != OK) {
        free(forcing);
        return;
    }
    if (!has_what_was_shown(&cells->standby,
                            &target->nodes[rescue->chosen->node - target->place.first]))
        run_broken(cells->system.run, "standby", "the promoted replica is older than was shown");
    cells->clusters[0]->was_forced = true;
    contact_obstruct(cells, true);
    cells->operator.busy = true;
    edit_as_command(&rescue->edit, "operator", NULL);
    edit_begin(&rescue->edit);
}

static void rescued(struct edit *edit, enum err err)
{
    struct cells *cells = (struct cells *)(void *)edit->cell;
    run_say(cells->system.run, "operator", "rescues the old cell: %s", err_name(err));
    cells->operator.busy = false;
    free(edit);
}

void standby_rescue_former(struct cells *cells)
{
    const struct cluster *source = cells->clusters[cells->standby.source];
    struct plane *plane = &cells->operator.planes[cells->standby.source];
    const struct transfer t = transfer_of(&plane->catalog, cells->identity.uuid);
    if (standby_role(&t) != STANDBY_FORMER) {
        cells->standby.rescues = standby_role(&t) == STANDBY_SOURCE; /* the catalog lags */
        return;
    }
    struct forcing *forcing = edit_new(sizeof *forcing, plane, volume_rescue_make, rescued);
    struct survey *survey = &forcing->survey;
    forcing->rescue.survey = survey;
    survey_init(survey, plane, catalog_volume(&plane->catalog, cells->identity.uuid));
    for (struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const struct cluster_node *node = &source->nodes[row->node - source->place.first];
        struct rm_status status;
        if (!node->base.up || !node->base.manager)
            continue;
        rm_status(node->base.manager, &status);
        survey_note(row, &status);
    }
    if (volume_rescue_choose(&forcing->rescue) != OK) {
        free(forcing);
        return;
    }
    cells->standby.rescues = false;
    contact_obstruct(cells, false);
    cells->operator.busy = true;
    edit_as_command(&forcing->rescue.edit, "operator", NULL);
    edit_begin(&forcing->rescue.edit);
}

static void begin(struct cells *cells, uint32_t source, uint64_t serial)
{
    struct cells_standby *s = &cells->standby;
    const uint64_t now = sim_now(cells->system.run->sim);
    const uint64_t lasts_ms = 1 + draw_below(cells, 2 * option(cells, "standby-ms"));
    free(s->commits);
    *s = (struct cells_standby){.source = source, .serial = serial, .excused_ns = now};
    s->promotion_ns = now + lasts_ms * MS;
    s->forces = draw_below(cells, 100) < option(cells, "forced");
    /* Clients of a rescued cell wait there for the volume (SB7), and it ends in the first one. */
    s->rescues = source == 0 && option(cells, "rescued") &&
                 draw_below(cells, 100) < option(cells, "rescued");
}

void standby_operate(struct cells *cells, uint32_t source, uint64_t serial)
{
    struct cells_standby *s = &cells->standby;
    const struct run *run = cells->system.run;
    if (s->serial != serial)
        begin(cells, source, serial);
    struct cluster_node *node = &target_of(cells)->nodes[draw_below(cells, cells->nodes)];
    const bool is_due = run->healed || sim_now(run->sim) >= s->promotion_ns;
    if (!s->has_shown)
        return;
    if (!is_due)
        contact_readdress(cells);
    if (!is_due && draw_below(cells, 50) == 0)
        s->outrun = draw_below(cells, 2) ? UINT64_MAX : s->outrun | UINT64_C(1) << node->number;
    else if (!is_due && draw_below(cells, 50) == 0)
        moves_strike(cells, node);
    else if (is_due && s->forces && !run->healed)
        force(cells);
    else if (is_due && arrival_of(cells, node))
        standby_promote(arrival_of(cells, node));
}
