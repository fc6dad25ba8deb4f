/* SPDX-License-Identifier: MIT
 *
 * direct.h: requests whose data travels between the client and chunk servers (core/chunk/direct.h).
 */
#ifndef PACTFS_REPLICA_CLIENTS_DIRECT_H
#define PACTFS_REPLICA_CLIENTS_DIRECT_H

#include "core/replica/clients/serve.h"

/* The call has the message's operation. False: it is a write whose reference cannot be taken; it
 * was refused, and is gone. */
bool direct_call_begin(struct call *call, const struct message *message);
/* The call has been executed. True: its reference was not accepted; likewise. */
bool direct_call_refused(struct call *call);
/* Adds the references of a read to its reply. */
void direct_call_reply(const struct call *call, struct message *reply);

#endif
