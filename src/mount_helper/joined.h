/* SPDX-License-Identifier: MIT
 *
 * joined.h: the home through which this machine reaches the cell that a line of fstab means.
 */
#ifndef PACTFS_CLI_BOOT_JOINED_H
#define PACTFS_CLI_BOOT_JOINED_H

#include "admin/cell_client.h"

/* One of them, or neither: the cell of the usual home, or the only one. They are apart because a
 * cell whose home was lost would else be taken for another that has a node of this name. */
struct joined_word {
    const char *cell; /* its name or UUID (node/discovery/homes.h); "@": as neither */
    const char *host; /* the name, the host or the address of one of its nodes */
};
/* NULL with a sentence: there is no such cell, or there are several. free() it. */
struct cell_home *joined_find(const struct joined_word *word, struct store_error *error);

#endif
