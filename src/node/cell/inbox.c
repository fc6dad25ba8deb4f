/* SPDX-License-Identifier: MIT
 *
 * inbox.c: every message that comes in is decoded once, goes through the gate, and then to whom it
 * is for. What is refused is counted; who sends what is no message at all is disconnected.
 */
#include <string.h>

#include "core/chunk/server.h"
#include "core/wire/message.h"
#include "node/cell/access/access.h"
#include "node/cell/ask.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/groups.h"
#include "node/cell/machines/hello.h"
#include "node/cell/migration/migration.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/loop.h"

#define TELL_OLD_MS 60000u /* between two lines in the log about a peer that is too old */

void cell_send(struct cell *cell, uint32_t to, const struct message *message)
{
    arena_reset(&cell->out);
    wire_send(&cell->versions.net, to, message, NULL, 0, &cell->out);
}

/* What is new in the next version: a node tells the others that, as it sees it, all speak it. */
void cell_greet(struct cell *cell)
{
    uint32_t since = wire_since(message_kind_feature(MESSAGE_GREETING));
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        struct cell_node *node = &cell->catalog->nodes[i];
        if (node->greeted || !versions_may(&cell->versions, node->record.number, since))
            continue;
        node->greeted = true;
        cell_send(cell, node->record.number,
                  &(struct message){.kind = MESSAGE_GREETING,
                                    .greeting.common_version = versions_common(&cell->versions)});
    }
}

static struct gate_peer peer_of(const struct cell *cell, uint32_t from,
                                const struct identity *identity)
{
    struct gate_peer peer = {.role = GATE_STRANGER, .uid = IDENTITY_UID_ANY};
    if (from == cell->file.node)
        peer.role = GATE_NODE; /* to oneself */
    if (!identity)
        return peer;
    if (identity->role == ROLE_NODE)
        peer.role = GATE_NODE;
    else if (identity->role == ROLE_ADMINISTRATOR)
        peer.role = GATE_ADMINISTRATOR;
    else if (identity->role == ROLE_GUEST)
        peer.role = GATE_GUEST;
    else if (identity->role == ROLE_CLIENT)
        peer = (struct gate_peer){.role = identity->machine ? GATE_RESTRICTED : GATE_CLIENT,
                                  .uid = identity->uid,
                                  .user = user_of(cell, identity->uid)};
    peer.may_cache =
        peer.uid >= 0 && wire_has(versions_common(&cell->versions), WIRE_FEATURE_BOUND_LEASES);
    return peer;
}

/* A request that the gate refused is answered: its sender would ask again and again. */
static void refuse(struct cell *cell, uint32_t from, const struct message *message, enum err err)
{
    struct message reply = {.kind = MESSAGE_REPLY, .err = err};
    if (message->kind == MESSAGE_WATCH)
        reply.kind = MESSAGE_EVENTS;
    else if (message->kind != MESSAGE_REQUEST)
        return;
    memcpy(reply.volume, message->volume, sizeof reply.volume);
    reply.session = message->session;
    reply.slot = message->slot;
    reply.serial = message->serial;
    cell_send(cell, from, &reply);
}

/* Only a call is answered. To a mount's other messages this node seems unreachable, so the mount
 * keeps its unsent changes for the next process. */
static void refuse_old(struct cell *cell, uint32_t from, const struct message *message)
{
    const struct identity *identity = transport_who(cell->transport, from);
    struct message answer = {.kind = MESSAGE_ANSWER, .serial = message->serial};
    struct store_error why;
    cell->refused.kinds++;
    if (message->kind == MESSAGE_CALL) {
        answer.call.text = wire_refusal(message->version, "This machine", &cell->in);
        cell_send(cell, from, &answer);
    }
    if (!identity || !identity->role || cell_now(cell) < cell->refused.tell_old_ns)
        return;
    cell->refused.tell_old_ns = cell_now(cell) + TELL_OLD_MS * CELL_MS;
    (void)wire_admit(message->version, identity->name, &why);
    journal_error("%s", why.text);
}

/* A7: is what it is about there for a guest? */
static bool is_open(const struct cell *cell, const struct message *message)
{
    if (message->kind == MESSAGE_CALL) /* each request sees to it itself */
        return true;
    const struct cell_volume *volume = volume_of(cell, message->volume);
    return volume && volume_shown(volume, GATE_GUEST);
}

static void dispatch(struct cell *cell, const struct inbound *inbound,
                     const struct message *message)
{
    uint32_t from = inbound->from;
    if (message->kind == MESSAGE_CALL)
        ask_peer(cell, from, inbound->peer->role, message);
    else if (message->kind == MESSAGE_ANSWER)
        calls_answered(cell, from, message);
    else if (message->kind == MESSAGE_GREETING)
        cell->greetings++;
    else if (message->kind == MESSAGE_MULTICAST)
        cell_groups_deliver(cell, from, message->payload);
    else if (chunk_server_takes(message))
        cell_chunks_deliver(cell, from, message);
    else if (!host_loop_takes(cell, inbound, message))
        host_deliver(cell, from, message);
}

void inbox_deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct cell *cell = ctx;
    struct message message;
    arena_reset(&cell->in);
    enum err err = wire_receive(bytes, &cell->in, &message);
    if (err == ERR_NOTSUP) {
        if (message.version < WIRE_OLDEST)
            refuse_old(cell, from, &message);
        else
            cell->refused.unknown++;
        return;
    }
    if (err != OK) {
        cell->refused.malformed++;
        if (from != cell->file.node)
            transport_drop(cell->transport, from);
        return;
    }
    if (message.payload.len > bytes.len / 2) /* who keeps the payload keeps the head too */
        message.owner = transport_owner(cell->transport, bytes);
    const struct identity *identity = transport_who(cell->transport, from);
    if (migration_inbox(cell, from, identity, &message))
        return;
    struct gate_peer peer = peer_of(cell, from, identity);
    if (peer.role == GATE_RESTRICTED && message.kind != MESSAGE_CALL) {
        const struct cell_volume *volume = volume_of(cell, message.volume);
        if (!access_known(cell) || (!volume && !cell->catalog->known) ||
            migration_left_for(cell, message.volume))
            return; /* it asks again, here or elsewhere */
        peer.scopes = access_scopes(cell, identity, volume);
    }
    enum gate_verdict verdict = gate_message(&peer, &message);
    if (verdict == GATE_PASS && peer.role == GATE_GUEST && !is_open(cell, &message))
        verdict = GATE_USER;
    if (verdict == GATE_PASS) {
        roster_note(cell, from, identity, &message);
        dispatch(cell, &(struct inbound){from, &peer, bytes}, &message);
        return;
    }
    if (verdict == GATE_USER)
        cell->refused.rights++;
    else
        cell->refused.kinds++;
    refuse(cell, from, &message, peer.role == GATE_RESTRICTED ? ERR_ACCES : ERR_PERM);
}

void inbox_joined(void *ctx, uint32_t peer, const struct identity *identity)
{
    hello_connected(ctx, peer);
    journal_debug("connection %u: of %s", peer, identity->role ? identity->name : "a stranger");
}

void inbox_lost(void *ctx, uint32_t peer)
{
    struct cell *cell = ctx;
    struct cell_node *node = cell_node(cell, peer);
    journal_debug("connection %u: ended", peer);
    if (node)
        node->greeted = false;
    versions_lost(&cell->versions, peer);
    asks_lost(cell, peer);
    calls_lost(cell, peer);
    hosts_lost(cell, peer);
    migration_lost(cell, peer);
    roster_lost(cell, peer);
}

bool inbox_revoked(void *ctx, uint64_t serial)
{
    return serial_revoked(ctx, serial);
}
