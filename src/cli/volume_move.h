/* SPDX-License-Identifier: MIT
 *
 * volume_move.h: pactfs volume move, within a cell.
 */
#ifndef PACTFS_CLI_VOLUME_MOVE_H
#define PACTFS_CLI_VOLUME_MOVE_H

#include "admin/cell_client.h"

/* volume move NAME NODE [--from NODE] [--yes], and volume move NAME --cancel */
int volume_move(const struct arguments *arguments, const struct cell_home *home);

/* Shows the "move" of a volume's report on stderr: a progress bar on a terminal, elsewhere a line
 * for each phase. NULL ends the display. */
void volume_move_progress(const json_t *move);

#endif
