/* SPDX-License-Identifier: MIT
 *
 * cell_status.h: what status and explain do when a cell is meant.
 */
#ifndef PACTFS_CLI_CELL_STATUS_H
#define PACTFS_CLI_CELL_STATUS_H

#include "admin/cell_client.h"

int cell_status(const struct arguments *arguments, const struct cell_home *home);
/* {"ok": true, "topics": [...]}, or why not; never NULL. */
json_t *cell_explain(const struct cell_home *home, const char *name);

#endif
