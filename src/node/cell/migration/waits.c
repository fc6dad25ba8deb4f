/* SPDX-License-Identifier: MIT
 *
 * waits.c: what a move between cells, or a promotion, waits for (core/cell/waits.h). A standby that
 * only copies, and the import of chunks, have their state in the volume's report.
 */
#include "core/cell/waits.h"

#include "io/json.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/blockers.h"

/* Each new replica notices the source's silence, and the first that runs reports it. */
static struct controller_step arrives(const struct move *move)
{
    if (!move->link || move_running_replica(move) != move->cell->file.node)
        return step_idle();
    return move_source_is_silent(move) ? step_waits_because(AWAIT_SOURCE, 0, move->in.other.name)
                                       : step_acted();
}

static struct controller_step awaits_clients(const struct move *move,
                                             const struct cell_volume *volume)
{
    LOCAL_ARENA(arena);
    const struct blocked_report access = clearance_blockers(move, volume, &arena);
    if (access.known)
        return step_waits_because(AWAIT_ACCESS, 0, access.text);
    const struct blocked_report clients = blockers_of(move->cell, volume, 0, &arena);
    return clients.known ? step_waits_because(AWAIT_CLIENT, 0, clients.text) : step_idle();
}

static struct controller_step departs(const struct move *move, const struct cell_volume *volume)
{
    struct departure_progress now;
    departure_progress(move->departure, &now);
    if (volume->view.primary != move->cell->file.node || !now.switches)
        return step_idle();
    if (now.heard < move->out.count)
        return step_waits_because(AWAIT_TARGET, 0, move->out.other.name);
    struct controller_step step = awaits_clients(move, volume);
    if (step.outcome == STEP_WAITS)
        return step;
    if (now.obstacle)
        return step_waits_because(AWAIT_SWITCH, 0, now.obstacle);
    if (now.phase == DEPARTURE_WAITING)
        return step_waits(AWAIT_PRIMARY, volume->view.primary);
    step = step_waits_because(AWAIT_TRANSFER, 0, move->out.other.name);
    step.wait.progress = now.received;
    return step;
}

static struct controller_step next_step(const struct move *move, const struct cell_volume *volume)
{
    if (move_arrives(move))
        return migration_stands_by(&move->in) ? step_idle() : arrives(move);
    if (move_out(move) && move->out.state == MIGRATION_COPYING)
        return departs(move, volume);
    const bool is_unconfirmed = move_forwards(move) && move->out.state == MIGRATION_DECIDED &&
                                move->out.purpose == MIGRATION_MOVE && !move_lends_chunks(move);
    return is_unconfirmed && plane_leads(&move->cell->plane)
               ? step_waits_because(AWAIT_TARGET, 0, move->out.other.name)
               : step_idle();
}

struct controller_step move_step(const struct move *move)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    if (!volume || volume->record.deleted)
        return step_idle();
    return step_of(next_step(move, volume),
                   move_role(move) == STANDBY_SOURCE ? CONTROLLER_PROMOTION : CONTROLLER_TRANSFER,
                   volume);
}
