/* SPDX-License-Identifier: MIT
 *
 * volume_usage.h: pactfs volume clients, and pactfs volume locks.
 */
#ifndef PACTFS_CLI_VOLUME_USAGE_H
#define PACTFS_CLI_VOLUME_USAGE_H

#include "admin/cell_client.h"

int volume_clients(const struct arguments *arguments, const struct cell_home *home);
int volume_locks(const struct arguments *arguments, const struct cell_home *home);

#endif
