/* SPDX-License-Identifier: MIT
 *
 * client.c: see client.h.
 */
#include "core/chunk/client.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define BUSY_FACTOR 4u

void chunk_client_init(struct chunk_client *client, struct env *env, struct net *net,
                       const uint8_t volume[16])
{
    *client = (struct chunk_client){.env = env, .net = net};
    memcpy(client->volume, volume, sizeof client->volume);
    TAILQ_INIT(&client->calls);
    arena_init(&client->in);
    arena_init(&client->out);
}

void chunk_client_free(struct chunk_client *client)
{
    free(client->peers);
    arena_free(&client->in);
    arena_free(&client->out);
}

struct chunk_peer *chunk_peer(struct chunk_client *client, uint32_t node)
{
    for (uint32_t i = 0; i < client->peer_count; i++)
        if (client->peers[i].node == node)
            return &client->peers[i];
    client->peers =
        grow(client->peers, client->peer_count, &client->peer_room, sizeof *client->peers);
    client->peers[client->peer_count] = (struct chunk_peer){.node = node, .answers = true};
    return &client->peers[client->peer_count++];
}

void chunk_call(struct chunk_client *client, struct chunk_call *call,
                const struct chunk_packet *request)
{
    struct message message = {.kind = (enum message_kind)MESSAGE_CHUNK_REQUEST};
    INVARIANT(!call->active && call->timeout_ns > 0);
    if (!client->serial) /* an answer to an earlier process must match no call of this one */
        client->serial = client->env->ops->random(client->env) >> 1;
    message.serial = call->serial = ++client->serial;
    memcpy(message.volume, client->volume, sizeof message.volume);
    call->sent_ns = chunk_client_now(client);
    call->active = true;
    call->expired = false;
    call->failed =
        chunk_packet_send(client->net, call->node, &message, request, &client->out) != OK;
    chunk_peer(client, call->node)->calls++;
    TAILQ_INSERT_TAIL(&client->calls, call, link);
}

void chunk_call_cancel(struct chunk_client *client, struct chunk_call *call)
{
    if (!call->active)
        return;
    struct chunk_peer *peer = chunk_peer(client, call->node);
    INVARIANT(peer->calls > 0);
    peer->calls--;
    call->active = false;
    TAILQ_REMOVE(&client->calls, call, link);
}

void chunk_client_answered(struct chunk_client *client, uint32_t from,
                           const struct message *message)
{
    struct chunk_packet answer;
    struct chunk_call *call = TAILQ_FIRST(&client->calls);
    arena_reset(&client->in);
    if (chunk_packet_decode(message->body, message->payload, &client->in, &answer) != OK)
        return;
    while (call && (call->serial != message->serial || call->node != from))
        call = TAILQ_NEXT(call, link);
    if (!call)
        return;
    struct chunk_peer *peer = chunk_peer(client, from);
    peer->answers = true;
    peer->heard_ns = chunk_client_now(client);
    if (answer.total) {
        peer->total = answer.total;
        peer->available = answer.available;
    }
    chunk_call_cancel(client, call);
    call->done(call, message->err, &answer);
}

void chunk_client_lost(struct chunk_client *client, uint32_t node)
{
    for (struct chunk_call *call = TAILQ_FIRST(&client->calls); call; call = TAILQ_NEXT(call, link))
        call->failed |= call->node == node;
}

static bool is_late(struct chunk_client *client, const struct chunk_call *call, uint64_t now)
{
    uint64_t waited = now - call->sent_ns;
    if (call->failed || waited >= BUSY_FACTOR * call->timeout_ns)
        return true;
    return waited >= call->timeout_ns &&
           now - chunk_peer(client, call->node)->heard_ns >= call->timeout_ns;
}

/* Marks first: `done` makes and cancels calls, and a new one that fails waits for the next tick. */
void chunk_client_tick(struct chunk_client *client)
{
    uint64_t now = chunk_client_now(client);
    struct chunk_call *call;
    for (call = TAILQ_FIRST(&client->calls); call; call = TAILQ_NEXT(call, link))
        call->expired = is_late(client, call, now);
    for (call = TAILQ_FIRST(&client->calls); call;) {
        if (!call->expired) {
            call = TAILQ_NEXT(call, link);
            continue;
        }
        chunk_peer(client, call->node)->answers = false;
        chunk_call_cancel(client, call);
        call->done(call, ERR_TIMEOUT, NULL);
        call = TAILQ_FIRST(&client->calls);
    }
}
