/* SPDX-License-Identifier: MIT
 *
 * volume_requests.c: the requests that change, rename, delete, restore, purge and release a volume.
 */
#include <stdio.h>

#include "io/json.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/order.h"

static json_t *answer_of(const struct cell_command *command)
{
    char uuid[33];
    record_uuid_print(command->identity.uuid, uuid);
    switch (command->kind) {
    case COMMAND_SET:
        return json_pack("{s:b, s:I, s:b, s:{s:i, s:i}, s:{s:i, s:i}, s:s*}", "ok", 1, "missing",
                         (json_int_t)command->missing, "named", command->pinned, "before",
                         "replicas", (int)command->before.replicas, "failures",
                         (int)command->before.failures, "after", "replicas",
                         (int)command->after.replicas, "failures", (int)command->after.failures,
                         "loses", command->loses.text[0] ? command->loses.text : NULL);
    case COMMAND_RENAME:
        return json_pack("{s:b, s:s, s:s, s:s}", "ok", 1, "uuid", uuid, "name", command->name,
                         "old_name", command->old_name);
    case COMMAND_DELETE:
        return json_pack("{s:b, s:I}", "ok", 1, "until",
                         (json_int_t)(command->record.deleted / 1000000000) + CELL_DELETED_S);
    case COMMAND_RESTORE:
        return json_pack("{s:b, s:s, s:s}", "ok", 1, "uuid", uuid, "name", command->record.name);
    case COMMAND_RELEASE:
        return json_pack("{s:b}", "ok", 1);
    default:
        INVARIANT(command->kind == COMMAND_PURGE);
        return json_pack("{s:b, s:s}", "ok", 1, "uuid", uuid);
    }
}

static void done(struct edit *edit, enum err err)
{
    struct order *order = (struct order *)edit;
    if (err == OK)
        order_finish(order, answer_of(&order->command));
    else
        order_fail(order, err);
}

/* `volume` is NULL if the request has been failed. */
static void run(struct ask *ask, enum command_kind kind, const struct cell_volume *volume)
{
    const char *name = json_get_string(ask->json, "name");
    if (!volume)
        return;
    if (name && !record_name_sound(name)) {
        ask_fail(ask, ERR_USAGE, "'%.80s' is not a valid volume name.", name);
        return;
    }
    struct order *order = order_new(sizeof *order, ask, kind, volume, done);
    snprintf(order->command.name, sizeof order->command.name, "%s", name ? name : "");
    edit_begin(&order->command.edit);
}

static void set_contract(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    const json_t *on = json_object_get(ask->json, "on");
    struct contract contract;
    if (!volume)
        return;
    struct order *order = order_new(sizeof *order, ask, COMMAND_SET, volume, done);
    order->command.was = json_get_string(ask->json, "was");
    order->command.replaces_on = json_is_array(on);
    enum err err = order_read(order, on, &contract);
    if (err == OK)
        edit_begin(&order->command.edit);
    else
        order_fail(order, err);
}

void request_volume_set(struct ask *ask)
{
    cell_return_check(ask, set_contract);
}

void request_volume_rename(struct ask *ask)
{
    run(ask, COMMAND_RENAME, ask_volume(ask));
}

void request_volume_delete(struct ask *ask)
{
    run(ask, COMMAND_DELETE, ask_volume(ask));
}

void request_volume_restore(struct ask *ask)
{
    run(ask, COMMAND_RESTORE, ask_deleted_volume(ask));
}

void request_volume_purge(struct ask *ask)
{
    run(ask, COMMAND_PURGE, ask_deleted_volume(ask));
}

void request_volume_release(struct ask *ask)
{
    run(ask, COMMAND_RELEASE, ask_volume(ask));
}
