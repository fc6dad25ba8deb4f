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
    json_t *stranded;
    uint32_t awaited;
    void (*done)(void *ctx, json_t *stranded); /* consumes it */
    void *ctx;
};

struct leg {
    struct round *round;
    char node[RECORD_NAME_MAX];
    bool needed; /* the node may have clients that the primary does not hear */
};

/* A client is connected to several nodes. */
static void add_once(json_t *list, json_t *row)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_array_get(list, i), row))
            return;
    json_array_append(list, row);
}

static void round_step(struct round *round)
{
    INVARIANT(round->awaited > 0);
    if (--round->awaited)
        return;
    round->done(round->ctx, round->stranded);
    free(round);
}

static void node_answered(void *ctx, enum err err, json_t *answer)
{
    struct leg *leg = ctx;
    const json_t *rows = err == OK ? json_object_get(answer, "stranded") : NULL;
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (json_get_string(json_array_get(rows, i), "machine") &&
            json_get_string(json_array_get(rows, i), "why"))
            add_once(leg->round->stranded, json_array_get(rows, i));
    if (!rows && leg->needed)
        json_array_append_new(
            leg->round->stranded,
            json_pack("{s:s, s:s}", "machine", leg->node, "why",
                      err == OK ? "this node cannot list the volume's mounts. Upgrade PactFS there"
                                : "this node does not answer. See: pactfs nodes"));
    round_step(leg->round);
    free(leg);
}

/* `request` is consumed. round->done may run before this returns. */
static void round_begin(struct cell *cell, const struct cell_volume *volume, json_t *request,
                        struct round *round)
{
    bool stateless = volume->contract.server == SERVER_STATELESS;
    round->stranded = json_array();
    round->awaited = 1;
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const struct cell_node *node = cell_node(cell, volume->record.replicas[i]);
        bool self = volume->record.replicas[i] == cell->file.node;
        if (!node || !(self || node_alive(cell, node->record.number)))
            continue;
        struct leg *leg = zalloc(sizeof *leg);
        leg->round = round;
        leg->needed = self || (stateless && !json_get_true(request, "force"));
        memcpy(leg->node, node->record.name, sizeof leg->node);
        round->awaited++;
        call_node(cell, node->record.number,
                  &(struct call_options){.json = json_deep_copy(request),
                                         .timeout_ms = NODE_MS,
                                         .done = node_answered,
                                         .ctx = leg});
    }
    json_decref(request);
    round_step(round);
}

static void collect(struct cell *cell, const struct ring_location *target, bool forced,
                    void (*done)(void *ctx, json_t *stranded), void *ctx)
{
    struct round *round = zalloc(sizeof *round);
    *round = (struct round){.done = done, .ctx = ctx};
    round_begin(cell, volume_of(cell, target->subject),
                json_pack("{s:s, s:o, s:b}", "request", "migration-poll-here", "target",
                          pointer_json(target), "force", forced),
                round);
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

json_t *clearance_blockers(const struct move *move, const struct cell_volume *volume)
{
    const struct clearance *clearance = &move->clearance;
    if (clearance->ticket != move->out.ticket || !clearance->refused_since)
        return NULL;
    return blockers_describe(volume, json_incref(clearance->stranded),
                             cell_now(move->cell) - clearance->refused_since,
                             "Each mount needs access to the volume in the new cell.");
}
