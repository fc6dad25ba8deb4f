/* SPDX-License-Identifier: MIT
 *
 * relocate.c: see relocate.h.
 */
#include "node/cell/volumes/relocate.h"

#include <stdlib.h>
#include <string.h>

#include "core/cell/assignment.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/order.h"
#include "node/cell/waits.h"

static const char *name_of(struct cell *cell, uint32_t node)
{
    return catalog_node_name(cell->catalog, node);
}

/* --- the report --- */

/* The node without which the move cannot go on; 0: none. A primary that is down reports nothing. */
static uint32_t awaited(const struct cell *cell, const struct cell_volume *volume,
                        const struct cell_wait *wait)
{
    if (cell->catalog->known && !node_alive(cell, volume->view.primary))
        return volume->view.primary;
    return wait && (wait->cause == AWAIT_NODE_DOWN || wait->cause == AWAIT_DISK) ? wait->node : 0;
}

static void add_progress(const struct places_view *view, struct move_report *move)
{
    for (uint32_t i = 0; places_knows(view) && i < view->status.peer_count; i++) {
        const struct rm_peer *peer = &view->status.peers[i];
        if (peer->node != view->volume->record.move.to || !peer->joining)
            continue;
        /* Changes made meanwhile are sent too, so more than the volume's size may travel. */
        uint64_t size = store_live_bytes(host_store(view->volume)), done = peer->repaired_bytes;
        move->bytes = count_of(done);
        move->total_bytes = count_of(size > done ? size : done);
        if (done && size > done) {
            double left_ns = (double)peer->repair_ns * (double)(size - done) / (double)done;
            move->left_ms = count_of((uint64_t)(left_ns / CELL_MS));
        }
    }
}

static struct move_report move_of(struct cell *cell, const struct replica_move *move,
                                  enum move_phase phase)
{
    INVARIANT(move->to != 0);
    return (struct move_report){.known = true,
                                .from = name_of(cell, move->from),
                                .to = name_of(cell, move->to),
                                .phase.is = move->cancelled ? MOVE_IS_CANCELLING : phase};
}

void relocate_report(struct cell *cell, const struct places_view *view, struct arena *arena,
                     struct volume_report *report)
{
    const struct cell_volume *volume = view->volume;
    const struct replica_move *move = &volume->record.move;
    report->revision = count_of(volume->revision);
    uint64_t age_ns = move->to ? assignment_move_age_ns(&cell->plane, volume) : MOVE_AGE_UNKNOWN;
    if (places_knows(view))
        report->blocked = blockers_of(cell, volume, age_ns, arena);
    if (!move->to || volume->record.deleted)
        return;
    const struct cell_wait *wait = waits_of_volume(&cell->plane, volume, CONTROLLER_MOVE);
    wait = wait ? wait : waits_of_volume(&cell->plane, volume, CONTROLLER_DEPARTURE);
    uint32_t waits_for = move->cancelled ? 0 : awaited(cell, volume, wait);
    uint64_t unannounced = places_there(view, move->to) && !move->cancelled
                               ? assignment_unannounced_ns(&cell->plane, view)
                               : 0;
    report->move = move_of(cell, move,
                           waits_for || report->blocked.known ? MOVE_IS_WAITING
                           : !volume_names(volume, move->to)  ? MOVE_IS_STARTING
                           : unannounced                      ? MOVE_IS_ANNOUNCING
                           : places_there(view, move->to)     ? MOVE_IS_SWITCHING
                                                              : MOVE_IS_COPYING);
    if (waits_for)
        report->move.waits_for = name_of(cell, waits_for);
    else if (report->blocked.known)
        report->move.waits_for = report->blocked.text;
    else if (unannounced)
        report->move.left_ms = count_of(unannounced / CELL_MS);
    else if (!move->cancelled)
        add_progress(view, &report->move);
    if (!wait || waits_age_ns(&cell->plane, wait) < WAITS_SHOWN_NS || waits_is_routine(wait))
        return;
    const struct wait_report reason = waits_report(&cell->plane, wait, arena);
    report->move.reason = waits_sentences(&reason, arena);
}

/* --- the request --- */

static void recorded(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    if (err != OK) {
        order_fail(order, err);
        return;
    }
    const struct move_report move =
        move_of(edit->cell, &order->command.record.move, MOVE_IS_STARTING);
    order_finish(order,
                 json_pack("{s:b, s:o, s:o}", "ok", 1, "revision", json_number(edit->revision),
                           "move", REPORT_WRITE(move_report, &move)));
}

static void primary_answered(void *ctx, enum err err, json_t *answer)
{
    struct order *order = ctx;
    struct cell_command *command = &order->command;
    const struct cell_volume *volume = volume_of(command->edit.cell, command->identity.uuid);
    bool serves = err == OK && json_get_true(answer, "serves");
    if (serves)
        command->bytes = (uint64_t)json_get_integer(answer, "live_bytes");
    if (serves || !volume || volume->record.move.to)
        edit_begin(&command->edit);
    else
        order_fail(order, err_say(&command->why, ERR_NO_VIEW,
                                  "No primary of '%s' answers, so there is nothing to copy from. "
                                  "See: pactfs volume show %s",
                                  volume->record.name, volume->record.name));
}

/* False: the question was failed. */
static bool read_move(struct ask *ask, const struct cell_volume *volume, struct replica_move *move)
{
    bool named = json_object_get(ask->json, "from") != NULL;
    const struct cell_node *to = ask_node(ask, "to");
    const struct cell_node *from = to && named ? ask_node(ask, "from") : NULL;
    if (!to || (named && !from))
        return false;
    *move = (struct replica_move){.from = from ? from->record.number : volume->view.primary,
                                  .to = to->record.number,
                                  .primary = !named};
    return true;
}

void request_volume_relocate(struct ask *ask)
{
    struct replica_move move = {.cancelled = json_get_true(ask->json, "cancel")};
    const struct cell_volume *volume = ask_volume(ask);
    struct store_error why;
    enum err err = volume ? command_may_relocate(volume, &why) : OK;
    if (err != OK)
        ask_fail(ask, err, "%s", why.text);
    if (!volume || err != OK || (!move.cancelled && !read_move(ask, volume, &move)))
        return;
    struct order *order = order_new(sizeof *order, ask, COMMAND_RELOCATE, volume, recorded);
    order->command.move = move;
    if (move.cancelled)
        edit_begin(&order->command.edit);
    else
        call_volume_state(ask->cell, volume->view.primary, order->command.identity.uuid,
                          &(struct call_options){.timeout_ms = CELL_ANSWER_MS,
                                                 .done = primary_answered,
                                                 .ctx = order});
}
