/* SPDX-License-Identifier: MIT
 *
 * poll.c: before a move, the primary asks each client that has a session whether it could follow to
 * the new cell (node/client/forward.h).
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/primary_backup/export.h"
#include "io/json.h"
#include "node/cell/migration/private.h"

#define POLL_NS (2000 * CELL_MS)

struct poll {
    struct poll *next;
    struct ask *ask;
    struct env_timer timer;
    uint64_t serial;
    char *question;
    json_t *clients; /* by peer: {"machine", "why"}, until it has said that it can follow */
    json_t *too_old; /* the peers among them that will ignore the question */
    size_t waiting;
};

static const char *peer_key(uint32_t peer, char out[16])
{
    snprintf(out, 16, "%u", peer);
    return out;
}

static void finish(struct env_timer *timer)
{
    struct poll *poll = OWNER(timer, struct poll, timer);
    struct cell *cell = poll->ask->cell;
    struct poll **link = &cell->migration->polls;
    json_t *stranded = json_array(), *client;
    const char *key;
    while (*link != poll)
        link = &(*link)->next;
    *link = poll->next;
    json_object_foreach(poll->clients, key, client)
    {
        bool answered = json_object_get(client, "why") != NULL;
        const char *why = json_object_get(poll->too_old, key)
                              ? "it runs an older version of PactFS, which cannot follow"
                              : "it does not answer";
        if (!answered)
            json_object_set_new(client, "why", json_string(why));
        if (answered || transport_who(cell->transport, (uint32_t)strtoul(key, NULL, 10)))
            json_array_append(stranded, client); /* unless it has unmounted meanwhile */
    }
    ask_finish(poll->ask, json_pack("{s:b, s:o}", "ok", 1, "stranded", stranded));
    json_decref(poll->clients);
    json_decref(poll->too_old);
    free(poll->question);
    free(poll);
}

static void ask_client(void *ctx, uint32_t peer, uint32_t version)
{
    struct poll *poll = ctx;
    struct cell *cell = poll->ask->cell;
    const struct identity *who = transport_who(cell->transport, peer);
    char key[16];
    if (!who || who->role == ROLE_NODE || json_object_get(poll->clients, peer_key(peer, key)))
        return;
    json_object_set_new(poll->clients, key, json_pack("{s:s}", "machine", who->name));
    poll->waiting++;
    if (!wire_has(version, WIRE_FEATURE_MIGRATION))
        json_object_set_new(poll->too_old, key, json_true());
    cell_send(cell, peer,
              &(struct message){.kind = MESSAGE_CALL,
                                .serial = poll->serial,
                                .call.text = bytes_from(poll->question)});
}

void request_migration_poll(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct cell_volume *volume = move_at_primary(ask);
    if (!volume)
        return;
    struct poll *poll = zalloc(sizeof *poll);
    json_t *question = json_pack("{s:O?}", "can_follow", json_object_get(ask->json, "target"));
    poll->ask = ask;
    poll->serial = cell->env->ops->random(cell->env) >> 1;
    poll->question = allocated(json_dumps(question, JSON_COMPACT));
    poll->clients = json_object();
    poll->too_old = json_object();
    poll->next = cell->migration->polls;
    cell->migration->polls = poll;
    json_decref(question);
    export_clients(host_manager(volume), ask_client, poll);
    poll->timer.fire = finish;
    cell->env->ops->timer_start(cell->env, &poll->timer, poll->waiting ? POLL_NS : 0);
}

void request_migration_follows(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct poll *poll = cell->migration->polls;
    const char *why = json_get_string(ask->json, "why");
    char key[16];
    while (poll && poll->serial != (uint64_t)json_get_integer(ask->json, "poll"))
        poll = poll->next;
    json_t *client = poll ? json_object_get(poll->clients, peer_key(ask->peer, key)) : NULL;
    if (client && why && !json_object_get(client, "why")) {
        if (json_get_true(ask->json, "can"))
            json_object_del(poll->clients, key);
        else
            json_object_set_new(client, "why", json_string(strlen(why) < 1024 ? why : "?"));
        if (--poll->waiting == 0)
            cell->env->ops->timer_start(cell->env, &poll->timer, 0);
    }
    ask_done(ask);
}
