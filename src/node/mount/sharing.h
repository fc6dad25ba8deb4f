/* SPDX-License-Identifier: MIT
 *
 * sharing.h: a mount whose files are seen as they were closed: between its agent and the volume are
 * the editions of what is open (core/client/transaction/editions.h).
 */
#ifndef PACTFS_NODE_MOUNT_SHARING_H
#define PACTFS_NODE_MOUNT_SHARING_H

#include <stdbool.h>
#include <stdint.h>

struct mounting;

bool sharing_needs_editions(const struct mounting *mounting);
/* Before the agent is made. False: this machine cannot, and connection.error says why. */
bool sharing_begin(struct mounting *mounting);
/* This machine's name, where the mount has to say when a file is closed; or NULL. */
const char *sharing_closer(const struct mounting *mounting);
/* The contract may say something else of `versions` and `page-cache` by now. */
void sharing_follow(struct mounting *mounting);
/* As remote_options.recalled, when there are editions; then mounting_recalled. */
void sharing_recalled(struct mounting *mounting, const uint64_t *inos, uint32_t count,
                      uint64_t token);
/* The agent is drained; next(mounting) once nothing is under way any more. */
void sharing_end(struct mounting *mounting, void (*next)(void *mounting));

#endif
