/* SPDX-License-Identifier: MIT
 *
 * relay.h: the channel between a user's command and the process of root's that runs its operations
 * (cli/relay/service.h). It is a SOCK_SEQPACKET socket, and carries messages of the wire protocol.
 *
 *   user                                    root
 *   CALL, with the mount point opened  ->
 *                                      <-   ANSWER {"volume", "contract"}
 *   REQUEST                            ->
 *                                      <-   REPLY
 *   CALL (cli/relay/earlier.h)         ->
 *                                      <-   ANSWER, with a directory opened
 */
#ifndef PACTFS_NODE_CLIENT_RELAY_H
#define PACTFS_NODE_CLIENT_RELAY_H

#include <jansson.h>

#include "core/wire/message.h"

/* `address` is the member "relay" of NODE_ATTRIBUTE. Returns the channel; -1 with errno, which is
 * EPERM if the listener is not root. */
int relay_connect(const char *address);

/* Sends the message, its payload, and `file` unless that is -1. False: the peer is gone. */
bool relay_send(int channel, const struct message *message, int file);
/* Waits for a message, which then lies in the arena. *file is the caller's, or -1; with `file` NULL
 * it is closed. False: the peer is gone, or has sent something else. */
bool relay_receive(int channel, struct arena *arena, struct message *out, int *file);

/* Sends a CALL or an ANSWER, and consumes `json`. */
bool relay_send_json(int channel, enum message_kind kind, json_t *json, int file);
/* Sends a CALL, and returns the answer or a refusal. *file is sent, and replaced as by
 * relay_receive. */
json_t *relay_call(int channel, json_t *request, int *file);

#endif
