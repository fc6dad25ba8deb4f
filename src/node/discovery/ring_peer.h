/* SPDX-License-Identifier: MIT
 *
 * ring_peer.h: a request to a member of the ring, which is another cell. It goes to that cell's
 * nodes as a stranger's call, and the fingerprint in the member's record authenticates them:
 *
 *     {"request": "ring-call", "token": HEX, "body": HEX}  ->  {"ok": true, "body": HEX}
 *
 * The body is a message of core/ring/message.h. The token is the ring's secret, or the clients'
 * token, which permits only lookups.
 */
#ifndef PACTFS_NODE_DISCOVERY_RING_PEER_H
#define PACTFS_NODE_DISCOVERY_RING_PEER_H

#include <jansson.h>

#include "core/ring/message.h"

#define RING_TOKEN 32u /* bytes */

struct ring_peer_call {
    struct ring_location to;
    json_t *request;
    uint32_t timeout_ms;
    int stop;     /* as in transport_call */
    bool trusted; /* the addresses may be this machine's own (core/discovery/hint.h) */
};
/* Blocks; for any thread. Consumes the request. NULL, with a sentence: no answer came. */
json_t *ring_peer_ask(struct ring_peer_call *call, struct store_error *error);

json_t *ring_peer_request(const uint8_t token[RING_TOKEN], const struct ring_message *message);
json_t *ring_peer_body(const struct ring_message *message);
/* Reads the "body" of a request or answer. False: it has no valid one. */
bool ring_peer_read(struct signer *signer, const json_t *json, struct ring_message *out);

/* Bytes as a JSON string, and back into at most `size` bytes. data NULL: it is no such string. */
json_t *ring_hex(struct bytes bytes);
struct bytes ring_unhex(const json_t *string, uint8_t *out, size_t size);

#endif
