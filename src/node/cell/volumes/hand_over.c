/* SPDX-License-Identifier: MIT
 *
 * hand_over.c: an administrator makes another replica the primary. "volume-move" is forwarded as
 * "hand-over" to the present primary, which then records the choice (core/cell/command.h, CM5).
 */
#include "core/cell/candidates.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/order.h"

#define HAND_OVER_MS 15000u

static void refuse_blocked(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    LOCAL_ARENA(arena);
    const struct blocked_report blocked = blockers_of(ask->cell, volume, MOVE_AGE_UNKNOWN, &arena);
    if (!blocked.known) {
        ask_fail(ask, ERR_TIMEOUT,
                 "Requests did not end in time, so the primary stays. Try again.");
        return;
    }
    json_t *answer = refusal_new(ERR_BUSY, "The primary of '%s' cannot move now because of %s. %s",
                                 volume->record.name, blocked.text, blocked.remedy);
    json_object_set_new(answer, "blocked", REPORT_WRITE(blocked_report, &blocked));
    ask_finish(ask, answer);
}

/* Without the registry the role still moves, but balancing may move it again. */
static void choice_recorded(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    order_finish(order, json_pack("{s:b, s:I, s:b}", "ok", 1, "primary",
                                  (json_int_t)order->command.node, "recorded", err == OK));
}

static void record_choice(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    const struct cell_node *to = volume ? ask_node(ask, "to") : NULL;
    if (!to)
        return;
    struct order *order = order_new(sizeof *order, ask, COMMAND_CHOOSE, volume, choice_recorded);
    order->command.node = to->record.number;
    edit_begin(&order->command.edit);
}

static void handed_over(void *ctx, enum err err)
{
    struct ask *ask = ctx;
    if (err == ERR_NOTSUP)
        ask_fail(ask, ERR_MOVED, "The primary changed meanwhile; try again.");
    else if (err == ERR_HELD)
        refuse_blocked(ask);
    else if (err == ERR_INVAL)
        ask_fail(ask, err, "That node's replica is not in the view now; wait for its repair.");
    else if (err != OK)
        ask_fail(ask, err, "The primary role was not handed over: %s.", err_text(err));
    else
        record_choice(ask);
}

/* False: the question has failed. */
static bool may_lead(struct ask *ask, const struct cell_volume *volume, const struct cell_node *to)
{
    struct store_error why;
    enum err err = candidate_may_lead(&ask->cell->plane, volume, to->record.number, &why);
    if (err != OK)
        ask_fail(ask, err, "%s", why.text);
    return err == OK;
}

void request_hand_over(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    struct cell_node *to = volume ? ask_node(ask, "to") : NULL;
    if (!to)
        return;
    struct replica_manager *manager = host_manager(volume);
    if (!manager) {
        ask_fail(ask, ERR_MOVED, "This node has no running replica of '%s'.", volume->record.name);
        return;
    }
    if (may_lead(ask, volume, to))
        host_hand_over(volume->host, to->record.number, SUCCESSOR_HAS_VERSIONS, handed_over, ask);
}

void request_volume_move(struct ask *ask)
{
    char uuid[33];
    struct cell_volume *volume = ask_volume(ask);
    struct cell_node *to = volume ? ask_node(ask, "to") : NULL;
    if (!to || !may_lead(ask, volume, to))
        return;
    if (volume->view.primary == to->record.number) {
        record_choice(ask);
        return;
    }
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_object_set_new(ask->json, "volume", json_string(uuid));
    json_object_set_new(ask->json, "to", json_integer((json_int_t)to->record.number));
    if (volume->view.primary == ask->cell->file.node) {
        request_hand_over(ask);
        return;
    }
    json_object_set_new(ask->json, "request", json_string("hand-over"));
    ask_forward(ask, volume->view.primary, HAND_OVER_MS);
}
