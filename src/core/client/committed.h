/* SPDX-License-Identifier: MIT
 *
 * committed.h: the client's side of reading only what has its final place in a volume (replicate =
 * bayou): an executor that hands every operation on to another (client/session/remote.h), to be
 * answered from that. It refuses changes: nobody could see them here before they are committed.
 */
#ifndef PACTFS_AGENT_COMMITTED_H
#define PACTFS_AGENT_COMMITTED_H

#include "core/client/executor.h"

/* `inner` stays the caller's and must outlive it. */
void committed_init(struct executor *committed, struct executor *inner);

#endif
