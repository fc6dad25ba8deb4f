/* SPDX-License-Identifier: MIT
 *
 * tokens.h: reads of a machine that answers its changes by itself, beside others that do so, too.
 * The law is in tokens.c. With other volumes, nothing here does anything.
 */
#ifndef PACTFS_AGENT_TOKENS_H
#define PACTFS_AGENT_TOKENS_H

#include <stdbool.h>

struct fs_op;
struct remote;
struct request;
struct slot;

/* A read is about to be sent: has the primary to answer it (enum read_order), or may any? */
void tokens_choose(struct remote *remote, struct slot *slot);
/* What was said of the slot last; true of all that is no read. */
bool tokens_orders(const struct remote *remote, const struct slot *slot);
/* May it be answered as a replica nearby has answered it before? */
bool tokens_may_repeat(const struct remote *remote, const struct fs_op *op);
/* To an answer of a replica nearby comes what was changed here. False: the primary has to be
 * asked. */
bool tokens_amend(struct remote *remote, struct request *request);

#endif
