/* SPDX-License-Identifier: MIT
 *
 * programs.h: a client's half of core/replica/clients/programs.h.
 *
 * Invariant
 *   PC1  A program is opened for writing, or truncated, without the primary only if this client
 *        has had the exclusive lease ever since it made, wrote or so opened the file. Another
 *        client would have had to look it up to execute it.
 */
#ifndef PACTFS_CLIENT_SESSION_PROGRAMS_H
#define PACTFS_CLIENT_SESSION_PROGRAMS_H

#include "core/replica/request.h"

struct message;
struct remote;

/* Is it an operation that only the primary can check? */
bool programs_concern(const struct remote *remote, const struct fs_op *op);
/* PC1. True: it must not be answered from the cache. */
bool programs_need_primary(struct remote *remote, const struct fs_op *op);
/* The request has succeeded, and its reply's leases have been taken. */
void programs_note_reply(struct remote *remote, const struct request *request);
/* Answers an EXECUTES. */
void programs_list(struct remote *remote, uint32_t from, const struct message *question);

#endif
