/* SPDX-License-Identifier: MIT
 *
 * proof.h: before its volume moves to another cell, a client proves that it could follow. It calls
 * that cell with the certificate that it would use there, and compares its groups and grants.
 * A thread makes the call, so programs do not wait.
 */
#ifndef PACTFS_NODE_CLIENT_PROOF_H
#define PACTFS_NODE_CLIENT_PROOF_H

#include "core/wire/message.h"

struct connection;

/* A node's CALL: could this machine follow? One proof answers all nodes that ask meanwhile. */
void proof_asked(struct connection *connection, uint32_t from, const struct message *message);
/* Sends the answers when the proof has ended. */
void proof_tick(struct connection *connection);
/* Ends it without an answer. */
void proof_stop(struct connection *connection);

#endif
