/* SPDX-License-Identifier: MIT
 *
 * clearance.c: the primary collects the polls of all nodes with a replica (poll.c). It does so for
 * the command, and again right before the switch, because mounts come and go during a long copy.
 */
#include <stdlib.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/blockers.h"
#include "node/discovery/pointer.h"

#define NODE_MS  7000u            /* longer than a node's poll */
#define VALID_NS (3000 * CELL_MS) /* of a round's result */

/* --- a round --- */

struct round {
    struct cell *cell;
    bool needs_all; /* other nodes may have clients that the primary does not hear */
    void (*done)(void *ctx, json_t *stranded); /* consumes it */
    void *ctx;
};

/* A client is connected to several nodes. */
static void add_once(json_t *list, json_t *row)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), row))
            return;
    json_array_append(list, row);
}

static void add_answer(json_t *stranded, const struct round *round, const struct gathered *one)
{
    const json_t *rows = json_object_get(one->answer, "stranded");
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (json_get_string(json_array_get(rows, i), "machine") &&
            json_get_string(json_array_get(rows, i), "why"))
            add_once(stranded, json_array_get(rows, i));
    if (!rows && (round->needs_all || one->node == round->cell->file.node))
        json_array_append_new(
            stranded,
            json_pack(
                "{s:s, s:s}", "machine", catalog_node_name(round->cell->catalog, one->node), "why",
                one->answer ? "this node cannot list the volume's mounts. Upgrade PactFS there"
                            : "this node does not answer. See: pactfs node list"));
}

static void answered(void *ctx, const struct call_set *all)
{
    struct round *round = ctx;
    json_t *stranded = json_array();
    for (uint32_t i = 0; i < all->count; i++)
        add_answer(stranded, round, &all->of[i]);
    round->done(round->ctx, stranded);
    free(round);
}

/* `done` may run before this returns. */
static void collect(struct cell *cell, const struct ring_location *target, bool forced,
                    void (*done)(void *ctx, json_t *stranded), void *ctx)
{
    const struct cell_volume *volume = volume_of(cell, target->subject);
    struct round *round = zalloc(sizeof *round);
    struct call_set nodes = {0};
    *round =
        (struct round){cell, volume->contract.server == SERVER_STATELESS && !forced, done, ctx};
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const uint32_t node = volume->record.replicas[i];
        if (cell_node(cell, node) && (node == cell->file.node || node_alive(cell, node)))
            call_set_add(&nodes, node, NODE_MS);
    }
    call_nodes(cell, &nodes,
               json_pack("{s:s, s:o, s:b}", "request", "migration-poll-here", "target",
                         pointer_json(target), "force", forced),
               answered, round);
}

/* --- for the command --- */

static void answer_command(void *ctx, json_t *stranded)
{
    ask_finish(ctx, json_pack("{s:b, s:o, s:b}", "ok", 1, "stranded", stranded, "complete", 1));
}

void request_migration_poll(struct ask *ask)
{
    const struct cell_volume *volume = move_at_primary(ask);
    struct ring_location target;
    if (!volume)
        return;
    if (pointer_read(json_object_get(ask->json, "target"), &target) &&
        volume_of(ask->cell, target.subject) == volume)
        collect(ask->cell, &target, json_get_true(ask->json, "force"), answer_command, ask);
    else
        ask_fail(ask, ERR_USAGE, "The request does not describe the new cell.");
}

/* --- before the switch --- */

static void take_result(void *ctx, json_t *stranded)
{
    struct move *move = ctx;
    struct clearance *clearance = &move->clearance;
    uint64_t now = cell_now(move->cell);
    INVARIANT(clearance->asking);
    clearance->asking = false;
    clearance->answered_ns = now;
    if (!json_array_size(stranded))
        clearance->refused_since = 0;
    else if (!clearance->refused_since)
        clearance->refused_since = now;
    json_decref(clearance->stranded);
    clearance->stranded = stranded;
}

/* MN5 */
bool clearance_given(struct move *move)
{
    struct clearance *clearance = &move->clearance;
    bool same = clearance->ticket == move->out.ticket;
    if (clearance->asking || move->cell->stopping)
        return false;
    if (same && cell_now(move->cell) - clearance->answered_ns < VALID_NS &&
        (clearance->refused_since || !clearance->arrivals))
        return !clearance->refused_since;
    if (!same)
        clearance->refused_since = 0;
    clearance->ticket = move->out.ticket;
    clearance->arrivals = 0;
    clearance->asking = true;
    collect(move->cell, &move->out.other, move->proof_ticket != move->out.ticket, take_result,
            move);
    return false;
}

struct blocked_report clearance_blockers(const struct move *move, const struct cell_volume *volume,
                                         struct arena *arena)
{
    const struct clearance *clearance = &move->clearance;
    struct blocked_report blocked = {.remedy =
                                         "Each mount needs access to the volume in the new cell."};
    if (clearance->ticket != move->out.ticket || !clearance->refused_since)
        return (struct blocked_report){.known = false};
    for (size_t i = 0; i < json_array_size(clearance->stranded); i++)
        REPORT_READ(blocker_report, json_array_get(clearance->stranded, i), arena,
                    ADD_ROW(arena, blocked.machines));
    return blockers_describe(volume, blocked, cell_now(move->cell) - clearance->refused_since,
                             arena);
}
