/* SPDX-License-Identifier: MIT
 *
 * share.h: what a mount does for the contract's `share`, as an executor for one simulated client.
 *
 *   unix                  nothing
 *   session, transaction  each read or write opens its file, is carried out on that edition, and
 *                         closes the file, which publishes the change (io/fuse/session.c)
 *   immutable             a new file is closed at once, which seals it (io/fuse/making.c). The
 *                         client then tries to write to it: the promise "immutable" is broken if
 *                         that succeeds
 */
#ifndef PACTFS_SIM_SHARE_H
#define PACTFS_SIM_SHARE_H

#include "core/client/stack.h"
#include "sim/run/system.h"

struct share;

/* NULL, or a sentence: what of the scenario cannot be run on a volume with this contract. */
const char *share_refuses(const struct scenario *scenario, const struct contract *contract);

/* NULL where there is nothing to do. Run and stack stay the caller's and must outlive it. */
struct share *share_new(struct run *run, struct client_stack *stack);
/* Nothing is under way, and the session answers at once: see remote_give_up. NULL: nothing. */
void share_free(struct share *share);
/* It takes one request at a time. With `share` NULL: `inner`. */
struct executor *share_executor(struct share *share, struct executor *inner);
/* What is open here is about to be changed by others; done(ctx, token) when they may. */
void share_recalled(struct share *share, const struct editions_asked *asked);

#endif
