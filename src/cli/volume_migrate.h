/* SPDX-License-Identifier: MIT
 *
 * volume_migrate.h: pactfs volume move --to, between cells (node/cell/migration/migration.h).
 */
#ifndef PACTFS_CLI_VOLUME_MIGRATE_H
#define PACTFS_CLI_VOLUME_MIGRATE_H

#include "admin/cell_client.h"

/* pactfs volume move: --to CODE, and --cancel of a move between cells. Passes all else on to
 * volume_move. */
int volume_migrate(const struct arguments *arguments, const struct cell_home *home);

/* Begins a standby in the cell of --to; without that option, in the cell that served the volume
 * before a promotion. NULL, or a refusal. */
json_t *volume_begin_standby(const struct arguments *arguments, const struct cell_home *home,
                             const char *name);

/* Prints the answer to pactfs invite --volume, and consumes it. */
int volume_print_code(const struct arguments *arguments, json_t *answer);
/* Is this a code of pactfs invite --volume? */
bool volume_is_code(const char *code);

#endif
