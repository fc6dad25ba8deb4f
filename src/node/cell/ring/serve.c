/* SPDX-License-Identifier: MIT
 *
 * serve.c: the requests that the cell's member answers; see ring.h.
 */
#include <openssl/crypto.h>

#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/ring/private.h"

#define RING_NAME_BYTES 8u

/* True: this node is the leader. Otherwise the request has been forwarded, or failed. */
static bool is_for_this_node(struct ask *ask)
{
    struct cell *cell = ask->cell;
    uint32_t leader = catalog_leader(cell->catalog);
    if (leader == 0)
        ask_fail(ask, ERR_REGISTRY, "The cell's registry is unreachable.");
    else if (leader != cell->file.node)
        ask_forward(ask, leader, RING_TIMEOUT_MS);
    return leader == cell->file.node;
}

static bool has_token(const struct ask *ask, const uint8_t expected[RING_TOKEN])
{
    uint8_t token[RING_TOKEN];
    return ring_unhex(json_object_get(ask->json, "token"), token, sizeof token).len == RING_TOKEN &&
           CRYPTO_memcmp(token, expected, RING_TOKEN) == 0;
}

static void refuse(struct ask *ask)
{
    ask->cell->refused.rights++;
    ask_fail(ask, ERR_PERM, "The token does not permit this request.");
}

void request_ring_call(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct ring_message request, reply;
    uint8_t client_token[RING_TOKEN];
    if (!cell_ring_secret(cell)) {
        ask_fail(ask, ERR_NOENT, "This cell is in no ring.");
        return;
    }
    cell_ring_client_token(cell, client_token);
    bool member = has_token(ask, cell_ring_secret(cell));
    if (!member && !has_token(ask, client_token)) { /* RN1 */
        refuse(ask);
        return;
    }
    if (!is_for_this_node(ask))
        return;
    if (!ring_peer_read(cell->ring->signer, ask->json, &request)) {
        ask_fail(ask, ERR_DECODE, "The message is malformed, or has a wrong signature.");
        return;
    }
    if (!member && request.kind != RING_FIND && request.kind != RING_GET) { /* RN1 */
        refuse(ask);
        return;
    }
    ring_message_init(&reply, RING_REFUSED);
    if (cell->ring->member)
        ring_answer(cell->ring->member, &request, &reply);
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "body", ring_peer_body(&reply)));
    if (member)
        cell_ring_wake(cell);
}

/* --- pactfs ring show --- */

static json_t *member_json(const struct ring_record *record)
{
    struct ring_location location;
    char uuid[33];
    if (!record->len)
        return json_null();
    json_t *addresses = json_array();
    ring_record_location(record, &location);
    record_uuid_print(location.cell, uuid);
    for (uint32_t i = 0; i < location.address_count; i++)
        json_array_append_new(addresses, json_string(location.addresses[i]));
    return json_pack("{s:o, s:s, s:s, s:o}", "position",
                     json_sprintf("%016llx", (unsigned long long)record->member), "name",
                     location.name, "uuid", uuid, "addresses", addresses);
}

static void add_member(json_t *answer, const struct ring *member)
{
    json_t *successors = json_array();
    for (uint32_t i = 0; i < member->successor_count; i++)
        json_array_append_new(successors, member_json(&member->successors[i]));
    json_t *more =
        json_pack("{s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o}", "joined", member->joined, "reached",
                  member->reached, "self", member_json(&member->self), "predecessor",
                  member_json(&member->predecessor), "successors", successors, "contacts",
                  json_number(member->contact_count), "replicas", json_number(member->replicas),
                  "stored", json_number(member->stored_count));
    json_object_update(answer, more);
    json_decref(more);
}

void request_ring_show(struct ask *ask)
{
    struct cell *cell = ask->cell;
    uint8_t name[RING_TOKEN];
    if (!cell_ring_known(ask))
        return;
    if (!cell_ring_secret(cell)) {
        ask_finish(ask, json_pack("{s:b, s:n}", "ok", 1, "ring"));
        return;
    }
    if (!is_for_this_node(ask))
        return;
    cell_ring_derive(cell, "ring name", bytes_from(""), name);
    json_t *answer = json_pack("{s:b, s:o, s:b, s:o}", "ok", 1, "ring",
                               ring_hex((struct bytes){name, RING_NAME_BYTES}), "joined", 0,
                               "trouble", json_name(cell->ring->trouble.text));
    if (cell->ring->member && memcmp(cell->ring->secret, cell_ring_secret(cell), RING_TOKEN) == 0)
        add_member(answer, cell->ring->member);
    ask_finish(ask, answer);
}
