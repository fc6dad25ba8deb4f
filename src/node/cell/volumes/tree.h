/* SPDX-License-Identifier: MIT
 *
 * tree.h: the request "tree", by which clients learn which volume is at which path.
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_TREE_H
#define PACTFS_NODE_CELL_VOLUMES_TREE_H

#include "node/cell/ask.h"

/* Answers {"paths": {PATH: [UUID, NAME, "auto" or "boot"]}, "current"}, with the volumes that the
 * caller may see. Those that have moved to another cell stay, until another takes their path. */
void request_tree(struct ask *ask);

#endif
