/* SPDX-License-Identifier: MIT
 *
 * own_cells.h: the cells that a command can mean when it names no home.
 */
#ifndef PACTFS_ADMIN_OWN_CELLS_H
#define PACTFS_ADMIN_OWN_CELLS_H

#include "node/discovery/homes.h"

/* As homes_list, without the homes of other users and of demos. The caller frees *out. */
uint32_t own_cells_list(struct joined_cell **out);

/* The --dir of the demo that this resolved home belongs to. False: it belongs to none. */
bool demo_of_home(const char *home, char dir[HOME_PATH_MAX]);

/* Where a demo is without --dir. False: the environment does not say. */
bool demo_default_dir(char dir[HOME_PATH_MAX]);
/* For a command that has found no default home: if a demo is there, says how to look at it. */
bool demo_mention(void);

#endif
