/* SPDX-License-Identifier: MIT
 *
 * relocate.h: a client follows its volume to another cell (core/migration/migration.h).
 */
#ifndef PACTFS_CLIENT_ROUTING_RELOCATE_H
#define PACTFS_CLIENT_ROUTING_RELOCATE_H

#include "core/client/session/remote.h"

/* Is the newest view that it knows an away view? */
bool remote_is_away(const struct remote *remote);
/* The number of the last forwarding pointer that is of no use to this client any more. */
uint64_t remote_passed(const struct remote *remote);
/* From now on it speaks through `net`, where node numbers are the new cell's; remote_nodes follows.
 * Nothing that the old cell says may be delivered any more. The session, its locks and its requests
 * go on as after a failover. `number` is the pointer's; `near` as in remote_options. */
void remote_relocate(struct remote *remote, struct net *net, uint64_t number, uint32_t near);

#endif
