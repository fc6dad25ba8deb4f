/* SPDX-License-Identifier: MIT
 *
 * namespaces.h: the namespaces of a transaction. Users other than root need a user namespace, in
 * which only their own IDs are mapped; only root can add their supplementary groups. The calling
 * process has no threads, and errors come with a sentence.
 */
#ifndef PACTFS_CLI_TXN_NAMESPACES_H
#define PACTFS_CLI_TXN_NAMESPACES_H

#include <sys/types.h>

#include "core/base/err.h"

/* Moves into a new mount namespace, from which nothing propagates. */
enum err txn_namespaces_create(struct store_error *error);
/* For root: maps `primary` and the other groups of the socket's peer in the new user namespace of
 * process `pid`. If Linux takes no map of that size, the user maps its primary group as usual. */
void txn_namespaces_map_groups(pid_t pid, int socket, gid_t primary);
/* Moves into those that root has prepared for this user. */
enum err txn_namespaces_enter(int users, int mounts, struct store_error *error);
/* The sentence for a step that has failed with this errno. */
enum err txn_namespaces_refuse(struct store_error *error, int failure);

#endif
