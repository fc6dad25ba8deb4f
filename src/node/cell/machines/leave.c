/* SPDX-License-Identifier: MIT
 *
 * leave.c: see leave.h.
 */
#include "node/cell/machines/leave.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/departure.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/drain.h"
#include "node/cell/commands.h"
#include "node/cell/health/vitals.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/waits.h"
#include "node/report_json.h"

#define LEAVE_STEP    (300 * CELL_MS)
#define LEAVE_ASKS    (1000 * CELL_MS)  /* between two rounds of questions */
#define LEAVE_MS      (60u * 60 * 1000) /* on the control socket */
#define LEAVE_CALL_MS 20000u
#define LEAVE_REFILL  (20000 * CELL_MS) /* for a successor in the registry */

/* --- a node that has nothing left is removed --- */

STATIC_ASSERT(CERTIFICATES_OF_NODE <= DEPARTURE_SERIALS, "one change revokes a whole list");

struct retirement {
    struct cell *cell;
    uint32_t node;
    struct certificate_list issued; /* to it */
};

static void certificates_known(void *ctx, enum err err)
{
    struct retirement *retirement = ctx;
    const struct certificate_list *issued = &retirement->issued;
    if (err == OK)
        departure_retired(&retirement->cell->plane, issued->serials, issued->count, issued->more);
    else
        departure_refused(&retirement->cell->plane, err, 0);
    free(retirement);
}

static void expelled(void *ctx, enum err err, uint32_t absent)
{
    struct retirement *retirement = ctx;
    struct cell *cell = retirement->cell;
    if (err != OK) {
        departure_refused(&cell->plane, err, absent);
        free(retirement);
        return;
    }
    certificates_of_node(cell, &retirement->issued, retirement->node, certificates_known,
                         retirement);
}

void leave_retire(struct plane *plane, uint32_t node)
{
    struct retirement *retirement = zalloc(sizeof *retirement);
    retirement->cell = plane->cell;
    retirement->node = node;
    registry_expel(plane->cell, node, expelled, retirement);
}

/* --- leave --- */

struct leave {
    struct cell_command command; /* first */
    struct ask *ask;
    struct env_timer timer;
    LIST_ENTRY(leave) link;
    uint32_t node, told;
    uint64_t until_ns, asked_ns;
    uint32_t questions; /* under way; meanwhile `ask` may become NULL */
    json_t *blockers;   /* as the node has last answered: volumes/blockers.h */
    json_t *waits_for;  /* the sentences of its first wait, or NULL */
};

static void answer_leave(struct leave *leave, json_t *answer)
{
    struct env *env = leave->ask->cell->env;
    env->ops->timer_stop(env, &leave->timer);
    ask_finish(leave->ask, answer);
    LIST_REMOVE(leave, link);
    json_decref(leave->blockers);
    json_decref(leave->waits_for);
    leave->ask = NULL;
    if (!leave->questions)
        free(leave);
}

/* False: the request was answered meanwhile, and `leave` may be gone. */
static bool question_ended(struct leave *leave)
{
    const bool awaited = leave->ask != NULL;
    if (--leave->questions == 0 && !awaited)
        free(leave);
    return awaited;
}

static void waits_told(void *ctx, json_t *rows)
{
    struct leave *leave = ctx;
    LOCAL_ARENA(arena);
    if (!question_ended(leave))
        return;
    const char *name = catalog_node_name(leave->ask->cell->catalog, leave->node);
    json_decref(leave->waits_for);
    leave->waits_for = NULL;
    for (size_t i = 0; !leave->waits_for && i < json_array_size(rows); i++) {
        const struct wait_report *wait = REPORT_OF(wait_report, json_array_get(rows, i), &arena);
        if (strcmp(wait->controller, "departure") == 0 && strcmp(wait->subject, name) == 0)
            leave->waits_for = json_string(waits_sentences(wait, &arena));
    }
}

static void blockers_told(void *ctx, enum err err, json_t *answer)
{
    struct leave *leave = ctx;
    if (!question_ended(leave))
        return;
    const json_t *blocked = err == OK ? json_object_get(answer, "blocked") : NULL;
    bool sound = json_get_string(blocked, "text") && json_get_string(blocked, "remedy") &&
                 json_get_string(answer, "volume");
    json_decref(leave->blockers);
    leave->blockers = sound ? json_incref(answer) : NULL;
}

/* Only the node itself knows for how long clients have held its departure up. */
static void ask_for_reasons(struct leave *leave)
{
    struct cell *cell = leave->ask->cell;
    if (leave->questions || cell_now(cell) - leave->asked_ns < LEAVE_ASKS)
        return;
    leave->asked_ns = cell_now(cell);
    leave->questions++;
    waits_gather(cell, waits_told, leave);
    if (!node_alive(cell, leave->node))
        return;
    leave->questions++;
    call_node(leave->ask->cell, leave->node,
              &(struct call_options){.json = json_pack("{s:s}", "request", "move-blockers"),
                                     .timeout_ms = CELL_ANSWER_MS,
                                     .done = blockers_told,
                                     .ctx = leave});
}

static json_t *leave_progress(const struct leave *leave, const struct drained *drained)
{
    json_t *progress = drain_progress(leave->ask->cell, drained);
    json_object_del(progress, "waits_for"); /* the leader's wait says the same */
    if (leave->waits_for)
        json_object_set(progress, "waits_for", leave->waits_for);
    return progress;
}

static json_t *leave_overdue(const struct leave *leave)
{
    const json_t *blocked = json_object_get(leave->blockers, "blocked");
    return refusal_new(ERR_CONFLICT,
                       "The node has not left: the primary of '%s' cannot move because of %s. %s "
                       "Keep the node running, and then repeat the command.",
                       json_get_string(leave->blockers, "volume"), json_get_string(blocked, "text"),
                       json_get_string(blocked, "remedy"));
}

void leave_over(struct cell *cell)
{
    for (struct leave *leave = LIST_FIRST(&cell->machines.leaves.awaited), *next; leave;
         leave = next) {
        next = LIST_NEXT(leave, link);
        if (leave->node == cell->file.node)
            answer_leave(leave, json_pack("{s:b, s:b}", "ok", 1, "left", 1));
    }
}

/* Until then the registry survives no failure, and the administrator may stop the next node. */
static bool awaits_successor(struct leave *leave)
{
    struct cell *cell = leave->ask->cell;
    const struct registry_facts registry = vitals_registry(cell);
    bool has_spare = false;
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        has_spare |= !node->registry && !node->leaving && node_alive(cell, node->number);
    }
    if (leave->until_ns > cell_now(cell) + LEAVE_REFILL)
        leave->until_ns = cell_now(cell) + LEAVE_REFILL;
    return has_spare && registry.count < registry.wanted && cell_now(cell) < leave->until_ns;
}

static void watch_leaving(struct env_timer *timer)
{
    struct leave *leave = OWNER(timer, struct leave, timer);
    struct cell *cell = leave->ask->cell;
    uint32_t left = replicas_of(cell, leave->node);
    struct drained drained = drain_look(&cell->plane, leave->node, DRAIN_NODE);
    if (!cell_node(cell, leave->node) && awaits_successor(leave)) {
        cell->env->ops->timer_start(cell->env, &leave->timer, LEAVE_STEP);
    } else if (!cell_node(cell, leave->node)) {
        answer_leave(leave,
                     json_pack("{s:b, s:b, s:i}", "ok", 1, "left", 1, "replicas", (int)left));
    } else if (!cell_node(cell, leave->node)->record.leaving && !catalog_lags(cell->catalog)) {
        answer_leave(
            leave,
            refusal_new(ERR_INVAL, "The removal of node %u was cancelled; it stays.", leave->node));
    } else if (json_get_true(json_object_get(leave->blockers, "blocked"), "overdue")) {
        answer_leave(leave, leave_overdue(leave));
    } else if (cell_now(cell) >= leave->until_ns) {
        answer_leave(leave, json_pack("{s:b, s:b, s:i, s:o}", "ok", 1, "left", 0, "replicas",
                                      (int)left, "progress", leave_progress(leave, &drained)));
    } else {
        departure_hasten(&cell->plane, leave->node);
        if (left != leave->told)
            ask_progress(leave->ask, json_pack("{s:{s:s, s:i}}", "progress", "text",
                                               "replicas are moved elsewhere", "left", (int)left));
        leave->told = left;
        if (drained.bytes_most || leave->waits_for)
            ask_progress(leave->ask,
                         json_pack("{s:o}", "progress", leave_progress(leave, &drained)));
        ask_for_reasons(leave);
        cell->env->ops->timer_start(cell->env, &leave->timer, LEAVE_STEP);
    }
}

/* `node replace` first removes the obstacles, so a refusal names the loss too. */
static json_t *leave_foreseen(const struct leave *leave, enum err err)
{
    const struct cell_command *command = &leave->command;
    json_t *answer = err != OK ? json_refusal(err, command->why.text)
                               : json_pack("{s:b, s:i, s:b}", "ok", 1, "replicas",
                                           (int)replicas_of(command->edit.cell, leave->node),
                                           "unreplaced", command->unreplaced);
    if (command->loses.text[0])
        json_object_set_new(answer, "loses", json_string(command->loses.text));
    if (command->weakens_registry)
        json_object_set_new(answer, "weakens_registry", json_true());
    return answer;
}

static void leave_begun(struct edit *edit, enum err err)
{
    struct leave *leave = (struct leave *)edit;
    if (edit->dry_run && (err == OK || (err == ERR_NO_VIEW && leave->command.why.text[0])))
        ask_finish(leave->ask, leave_foreseen(leave, err));
    else if (err != OK)
        ask_fail_command(leave->ask, &leave->command, err);
    if (err != OK || edit->dry_run) {
        free(leave);
        return;
    }
    uint32_t ms = leave->ask->control ? LEAVE_MS : LEAVE_CALL_MS;
    leave->until_ns = cell_now(edit->cell) + ms * CELL_MS;
    leave->told = UINT32_MAX;
    leave->timer.fire = watch_leaving;
    LIST_INSERT_HEAD(&edit->cell->machines.leaves.awaited, leave, link);
    watch_leaving(&leave->timer);
}

static void begin_leave(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return;
    struct leave *leave = ask_command(sizeof *leave, ask, COMMAND_LEAVE, leave_begun);
    leave->ask = ask;
    leave->node = leave->command.node = node->record.number;
    edit_begin(&leave->command.edit);
}

void request_leave(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (node && !ask->cell->catalog->known)
        ask_fail_registry(ask, ERR_REGISTRY);
    else if (node)
        survey_before_leave(ask, node->record.number, begin_leave);
}

/* --- cancelling --- */

struct cancellation {
    struct cell_command command; /* first */
    struct ask *ask;
};

static void cancelled(struct edit *edit, enum err err)
{
    struct cancellation *cancellation = (struct cancellation *)edit;
    if (err == OK)
        ask_done(cancellation->ask);
    else
        ask_fail_command(cancellation->ask, &cancellation->command, err);
    free(cancellation);
}

void request_leave_cancel(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return;
    struct cancellation *cancellation =
        ask_command(sizeof *cancellation, ask, COMMAND_CANCEL_LEAVE, cancelled);
    cancellation->ask = ask;
    cancellation->command.node = node->record.number;
    edit_begin(&cancellation->command.edit);
}
