/* SPDX-License-Identifier: MIT
 *
 * volume_delete.h: pactfs volume delete, restore and purge. words[0] is the volume's name or UUID.
 * Each returns an exit code.
 */
#ifndef PACTFS_CLI_VOLUME_DELETE_H
#define PACTFS_CLI_VOLUME_DELETE_H

#include "admin/cell_client.h"

int volume_delete(const struct arguments *arguments, const struct cell_home *home);
int volume_restore(const struct arguments *arguments, const struct cell_home *home);
int volume_purge(const struct arguments *arguments, const struct cell_home *home);

#endif
