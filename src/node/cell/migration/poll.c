/* SPDX-License-Identifier: MIT
 *
 * poll.c: a node asks its clients of one volume to prove their access in the new cell
 * (node/client/proof.h). Stateless servers and guests have no sessions, so the node notes which
 * volume each connection greets; every client does that once in each `failover`.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/wire/scopes.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/migration/private.h"
#include "node/discovery/pointer.h"

#define POLL_NS (5000 * CELL_MS) /* longer than a client takes to give up */
#define WHY_MAX 1024u

/* --- who uses which volume --- */

struct volume_client {
    uint32_t peer;
    uint8_t uuid[16];
};

static const struct hash_shape shape = {sizeof(uint32_t), sizeof(struct volume_client)};

void poll_note_client(struct cell *cell, uint32_t from, const struct identity *identity,
                      const struct message *message)
{
    bool fresh = false;
    if ((message->kind != MESSAGE_OPEN && message->kind != MESSAGE_RENEW) || !cell->migration ||
        !identity || !identity->role || identity->role == ROLE_NODE)
        return;
    if (identity->role == ROLE_GUEST) {
        const struct cell_volume *volume = volume_of(cell, message->volume);
        if (!volume || !volume_shown(volume, GATE_GUEST))
            return;
    }
    if (identity->machine && !access_scopes(cell, identity, volume_of(cell, message->volume)).len)
        return;
    struct volume_client *client = hash_add(&cell->migration->clients, shape, &from, &fresh);
    memcpy(client->uuid, message->volume, sizeof client->uuid);
    struct move *move = fresh ? move_of(cell, message->volume) : NULL;
    if (move)
        move->clearance.arrivals++;
}

/* --- a poll --- */

struct poll {
    struct poll *next;
    struct ask *ask;
    struct env_timer timer;
    uint64_t serial;
    json_t *stranded;
    uint32_t *awaited, awaited_count, awaited_room; /* peers */
};

static void add_stranded(struct poll *poll, uint32_t peer, const char *why, bool unsafe)
{
    const struct identity *who = transport_who(poll->ask->cell->transport, peer);
    if (who)
        json_array_append_new(poll->stranded,
                              json_pack("{s:s, s:s, s:o*}", "machine", who->name, "why", why,
                                        "unsafe", unsafe ? json_true() : NULL));
}

static void finish(struct env_timer *timer)
{
    struct poll *poll = OWNER(timer, struct poll, timer);
    struct poll **link = &poll->ask->cell->migration->polls;
    while (*link != poll)
        link = &(*link)->next;
    *link = poll->next;
    for (uint32_t i = 0; i < poll->awaited_count; i++)
        add_stranded(poll, poll->awaited[i], "it does not answer. Wake it, or unmount there",
                     false);
    ask_finish(poll->ask, json_pack("{s:b, s:o}", "ok", 1, "stranded", poll->stranded));
    free(poll->awaited);
    free(poll);
}

/* False: the poll was not waiting for that peer. */
static bool stop_awaiting(struct poll *poll, uint32_t peer)
{
    struct env *env = poll->ask->cell->env;
    for (uint32_t i = 0; i < poll->awaited_count; i++) {
        if (poll->awaited[i] != peer)
            continue;
        poll->awaited[i] = poll->awaited[--poll->awaited_count];
        if (poll->awaited_count == 0)
            env->ops->timer_start(env, &poll->timer, 0);
        return true;
    }
    return false;
}

void migration_lost(struct cell *cell, uint32_t peer)
{
    if (!cell->migration || !hash_find(&cell->migration->clients, shape, &peer))
        return;
    hash_remove(&cell->migration->clients, shape, &peer);
    for (struct poll *poll = cell->migration->polls; poll; poll = poll->next)
        stop_awaiting(poll, peer); /* it has unmounted */
}

static bool is_bound(const struct identity *who)
{
    return who->role == ROLE_CLIENT && who->uid != IDENTITY_UID_ANY;
}

/* The groups of a bound client in this cell, as a set that json_equal compares; else null. */
static json_t *groups_of(const struct cell *cell, const struct identity *who)
{
    if (!is_bound(who))
        return json_null();
    const struct gate_user *user = user_of(cell, who->uid);
    uint32_t gid = user ? user->gid : (uint32_t)who->uid;
    json_t *groups = json_object();
    for (uint32_t i = 0; user && i < user->group_count; i++) {
        char key[16];
        snprintf(key, sizeof key, "%u", user->groups[i]);
        if (user->groups[i] != gid)
            json_object_set_new(groups, key, json_true());
    }
    return json_pack("{s:o, s:o}", "gid", json_number(gid), "groups", groups);
}

/* [{"directory", "read_only", "root_squash"}] of a restricted client; else null. */
static json_t *grants_of(struct cell *cell, const struct identity *who,
                         const struct cell_volume *volume)
{
    if (!who->machine)
        return json_null();
    json_t *list = json_array();
    struct bytes scopes = access_scopes(cell, who, volume);
    for (struct scope scope; scopes_next(&scopes, &scope);)
        json_array_append_new(list, json_pack("{s:s%, s:b, s:b}", "directory",
                                              scope.path.len ? (const char *)scope.path.data : "",
                                              scope.path.len, "read_only", scope.read_only,
                                              "root_squash", scope.root_squash));
    return list;
}

/* The new cell can grant the volume only once that has begun to arrive. */
static void send_question(struct poll *poll, const struct volume_client *client,
                          const struct identity *who)
{
    struct cell *cell = poll->ask->cell;
    const struct cell_volume *volume = volume_of(cell, client->uuid);
    const uint32_t peer = client->peer;
    json_t *question =
        json_pack("{s:O, s:o}", "can_follow", json_object_get(poll->ask->json, "target"), "user",
                  groups_of(cell, who));
    if (volume && migration_departs(cell, volume))
        json_object_set_new(question, "grants", grants_of(cell, who, volume));
    char *text = allocated(json_dumps(question, JSON_COMPACT));
    poll->awaited =
        grow(poll->awaited, poll->awaited_count, &poll->awaited_room, sizeof *poll->awaited);
    poll->awaited[poll->awaited_count++] = peer;
    cell_send(cell, peer,
              &(struct message){
                  .kind = MESSAGE_CALL, .serial = poll->serial, .call.text = bytes_from(text)});
    free(text);
    json_decref(question);
}

static void examine(struct poll *poll, const struct volume_client *client)
{
    const struct identity *who = transport_who(poll->ask->cell->transport, client->peer);
    if (!who || json_get_true(poll->ask->json, "force"))
        return;
    if (who->role == ROLE_GUEST)
        add_stranded(poll, client->peer,
                     "it is a guest, and guests do not follow. Unmount there, and after the move "
                     "join with a code of the new cell: pactfs invite --guest",
                     false);
    else
        send_question(poll, client, who);
}

void request_migration_poll_here(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct hash_table *table = &cell->migration->clients;
    const struct volume_client *clients = table->entries;
    struct ring_location target;
    if (!pointer_read(json_object_get(ask->json, "target"), &target)) {
        ask_fail(ask, ERR_USAGE, "The request does not describe the new cell.");
        return;
    }
    struct poll *poll = zalloc(sizeof *poll);
    poll->ask = ask;
    poll->serial = cell->env->ops->random(cell->env) >> 1;
    poll->stranded = json_array();
    poll->next = cell->migration->polls;
    cell->migration->polls = poll;
    for (uint32_t i = 0; i < table->count; i++)
        if (memcmp(clients[i].uuid, target.subject, sizeof target.subject) == 0)
            examine(poll, &clients[i]);
    poll->timer.fire = finish;
    cell->env->ops->timer_start(cell->env, &poll->timer, poll->awaited_count ? POLL_NS : 0);
}

void request_migration_follows(struct ask *ask)
{
    struct poll *poll = ask->cell->migration->polls;
    const char *why = json_get_string(ask->json, "why");
    while (poll && poll->serial != (uint64_t)json_get_integer(ask->json, "poll"))
        poll = poll->next;
    if (poll && why && stop_awaiting(poll, ask->peer) && !json_get_true(ask->json, "can"))
        add_stranded(poll, ask->peer, strlen(why) < WHY_MAX ? why : "?", false);
    ask_done(ask);
}

/* --- in the new cell --- */

void request_migration_access(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct identity *who = ask->control ? NULL : transport_who(cell->transport, ask->peer);
    uint8_t uuid[16];
    if (!who || !record_uuid(json_get_string(ask->json, "uuid"), uuid))
        ask_fail(ask, ERR_USAGE, "The request is for clients, and needs a volume's UUID.");
    else
        ask_finish(ask, json_pack("{s:b, s:s, s:o, s:o}", "ok", 1, "machine", who->name, "user",
                                  groups_of(cell, who), "grants",
                                  grants_of(cell, who, volume_of(cell, uuid))));
}
