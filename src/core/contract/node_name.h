/* SPDX-License-Identifier: MIT
 *
 * node_name.h: how a contract names nodes.
 */
#ifndef PACTFS_CONTRACT_NODE_NAME_H
#define PACTFS_CONTRACT_NODE_NAME_H

#include <stdbool.h>

/* Ignores case: a contract is in lower case, and a node's name need not be. */
bool contract_same_node(const char *a, const char *b);

#endif
