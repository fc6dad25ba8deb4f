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

struct chunk_peer *chunk_peer(struct chunk_client *client, uint32_t node, uint32_t disk)
{
    uint32_t low = 0, high = client->peer_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        struct chunk_peer *peer = &client->peers[middle];
        if (peer->node == node && peer->disk == disk)
            return peer;
        if (peer->node < node || (peer->node == node && peer->disk < disk))
            low = middle + 1;
        else
            high = middle;
    }
    client->peers =
        grow(client->peers, client->peer_count, &client->peer_room, sizeof *client->peers);
    struct chunk_peer *peer = &client->peers[low];
    memmove(peer + 1, peer, (client->peer_count++ - low) * sizeof *peer);
    *peer = (struct chunk_peer){.node = node, .disk = disk, .answers = true, .domain = node};
    if (low && peer[-1].node == node) { /* until the keeper's next tick */
        peer->domain = peer[-1].domain;
        peer->eligible = peer[-1].eligible;
    }
    return peer;
}

void chunk_call(struct chunk_client *client, struct chunk_call *call,
                const struct chunk_packet *request)
{
    enum message_kind kind = request->op == CHUNK_LEND ? MESSAGE_CHUNK_LOAN : MESSAGE_CHUNK_REQUEST;
    struct message message = {.kind = kind, .session = client->session};
    INVARIANT(!call->active && call->timeout_ns > 0);
    if (!client->serial) /* an answer to an earlier process must match no call of this one */
        client->serial = client->env->ops->random(client->env) >> 2 |
                         (client->of_server ? CHUNK_SERVER_SERIAL : 0);
    message.serial = call->serial = ++client->serial;
    memcpy(message.volume, client->volume, sizeof message.volume);
    call->sent_ns = chunk_client_now(client);
    call->disk = request->disk;
    call->active = true;
    call->expired = false;
    if (client->serve)
        client->serve(client, call->serial, request);
    call->failed = !client->serve && chunk_packet_send(client->net, call->node, &message, request,
                                                       &client->out) != OK;
    chunk_peer(client, call->node, call->disk)->calls++;
    TAILQ_INSERT_TAIL(&client->calls, call, link);
}

void chunk_call_cancel(struct chunk_client *client, struct chunk_call *call)
{
    if (!call->active)
        return;
    struct chunk_peer *peer = chunk_peer(client, call->node, call->disk);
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
    struct chunk_peer *peer = chunk_peer(client, from, call->disk);
    peer->answers = true;
    peer->heard_ns = chunk_client_now(client);
    peer->state = answer.disk_state;
    peer->condition = answer.condition;
    peer->incarnation = answer.incarnation;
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
           now - chunk_peer(client, call->node, call->disk)->heard_ns >= call->timeout_ns;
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
        chunk_peer(client, call->node, call->disk)->answers = false;
        chunk_call_cancel(client, call);
        call->done(call, ERR_TIMEOUT, NULL);
        call = TAILQ_FIRST(&client->calls);
    }
}
