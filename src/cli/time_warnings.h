/* SPDX-License-Identifier: MIT
 *
 * time_warnings.h: what `pactfs status` says about wrong clocks and expiring certificates.
 */
#ifndef PACTFS_CLI_TIME_WARNINGS_H
#define PACTFS_CLI_TIME_WARNINGS_H

#include "admin/cell_client.h"

/* Adds "time_warnings", a list of sentences, to a node's answer to `status`. */
void time_warnings_add(const struct cell_home *home, json_t *status);
void time_warnings_print(const json_t *status);

#endif
