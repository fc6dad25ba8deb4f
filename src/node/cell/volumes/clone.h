/* SPDX-License-Identifier: MIT
 *
 * clone.h: a cheap copy of a replica's directory. Full segments never change, so they are hard
 * links, and take space only once the replica's cleaner has dropped them.
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_CLONE_H
#define PACTFS_NODE_CELL_VOLUMES_CLONE_H

#include "core/base/err.h"

/* Durably copies `record` and `store/` of `from` to the new directory `to`; blocks. The store may
 * be open: the copy is valid if no checkpoint ran meanwhile. After an error, which comes with a
 * sentence, the caller removes `to`. */
enum err replica_clone(const char *from, const char *to, struct store_error *error);

#endif
