/* SPDX-License-Identifier: MIT
 *
 * registers.c: the workload's registers, as keys of the registry. A write is a command at any node,
 * and a read comes from any node's catalog, behind a barrier. So the checker of linearisability
 * judges core/cell/edit.h and barrier.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "sim/control/control.h"

struct writing {
    struct edit edit;
    struct register_client *client;
};

static struct history_act *act_of(const struct register_client *client)
{
    struct history *history = client->world->system.run->history;
    INVARIANT(history->txns[client->txn].count == 1);
    return &history->acts[history->txns[client->txn].first];
}

static void end(struct register_client *client, enum outcome outcome)
{
    client->at = NULL;
    run_ended(client->world->system.run, client->txn, outcome);
}

static enum err write_make(struct edit *edit)
{
    const struct history_act *act = act_of(((struct writing *)edit)->client);
    char key[REGISTRY_KEY_MAX + 1], value[12];
    (void)snprintf(value, sizeof value, "%u", act->args[0]);
    edit_put_text(edit, record_key_number(key, "register", act->key), value);
    return OK;
}

static void written(struct edit *edit, enum err err)
{
    struct register_client *client = ((struct writing *)edit)->client;
    free(edit);
    end(client, err == OK ? OUTCOME_DONE : err == ERR_TIMEOUT ? OUTCOME_UNKNOWN : OUTCOME_FAILED);
}

static void read_now(struct barrier *barrier, enum err err)
{
    struct register_client *client = OWNER(barrier, struct register_client, barrier);
    struct history_act *act = act_of(client);
    char key[REGISTRY_KEY_MAX + 1];
    const struct key_entry *entry =
        catalog_key(&barrier->plane->catalog, record_key_number(key, "register", act->key));
    if (err == OK)
        act->value = entry->revision ? (uint32_t)strtoul((const char *)entry->value.data, NULL, 10)
                                     : VALUE_NONE;
    end(client, err == OK ? OUTCOME_DONE : OUTCOME_FAILED);
}

void registers_submit(struct system *system, uint32_t number, uint32_t txn, bool durable)
{
    struct world *world = (struct world *)system;
    struct register_client *client = &world->clients[number];
    (void)durable;
    *client = (struct register_client){world, txn, .at = machine_any(world, system->run->chance)};
    if (!client->at) {
        end(client, OUTCOME_FAILED);
    } else if (act_of(client)->code == ACT_READ) {
        client->barrier = (struct barrier){
            .plane = client->at->plane, .timeout_ns = 3 * SECOND, .done = read_now};
        barrier_begin(&client->barrier);
    } else {
        struct writing *write = edit_new(sizeof *write, client->at->plane, write_make, written);
        write->client = client;
        edit_as_command(&write->edit, "client", NULL);
        edit_begin(&write->edit);
    }
}

void registers_lose(struct world *world, const struct machine *machine)
{
    for (uint32_t i = 0; i < world->system.run->scenario->clients; i++)
        if (world->clients[i].at && (!machine || world->clients[i].at == machine))
            end(&world->clients[i], OUTCOME_UNKNOWN);
}
