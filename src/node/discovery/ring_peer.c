/* SPDX-License-Identifier: MIT
 *
 * ring_peer.c: see ring_peer.h.
 */
#include "node/discovery/ring_peer.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/tls/transport.h"

json_t *ring_hex(struct bytes bytes)
{
    char *text = allocated(malloc(2 * bytes.len + 1));
    json_t *string = json_string(hex_print(bytes.data, bytes.len, text));
    free(text);
    return string;
}

struct bytes ring_unhex(const json_t *string, uint8_t *out, size_t size)
{
    const char *text = json_string_value(string);
    size_t len = json_string_length(string) / 2;
    if (!text || len > size || !hex_read(text, out, len))
        return (struct bytes){NULL, 0};
    return (struct bytes){out, len};
}

json_t *ring_peer_body(const struct ring_message *message)
{
    uint8_t buffer[RING_MESSAGE_MAX];
    return ring_hex(ring_message_encode(message, buffer));
}

json_t *ring_peer_request(const uint8_t token[RING_TOKEN], const struct ring_message *message)
{
    return json_pack("{s:s, s:o, s:o}", "request", "ring-call", "token",
                     ring_hex((struct bytes){token, RING_TOKEN}), "body", ring_peer_body(message));
}

bool ring_peer_read(struct signer *signer, const json_t *json, struct ring_message *out)
{
    uint8_t buffer[RING_MESSAGE_MAX];
    struct bytes body = ring_unhex(json_object_get(json, "body"), buffer, sizeof buffer);
    return body.data && ring_message_decode(signer, body, out) == OK;
}

json_t *ring_peer_ask(struct ring_peer_call *call, struct store_error *error)
{
    const char *addresses[RING_ADDRESSES + 1] = {NULL};
    char *text = allocated(json_dumps(call->request, JSON_COMPACT)), *line = NULL;
    json_decref(call->request);
    call->request = NULL;
    for (uint32_t i = 0; i < call->to.address_count; i++)
        addresses[i] = call->to.addresses[i];
    enum err err = transport_call(&(struct transport_call){.fingerprint = call->to.fingerprint,
                                                           .addresses = addresses,
                                                           .hints = !call->trusted,
                                                           .text = text,
                                                           .timeout_ms = call->timeout_ms,
                                                           .stop = call->stop},
                                  &line, error);
    json_t *answer = err == OK ? json_loads(line, 0, NULL) : NULL;
    if (err == OK && !answer)
        err_say(error, ERR_DECODE, "The node's answer is not understood.");
    free(line);
    free(text);
    return answer;
}
