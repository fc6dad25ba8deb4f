/* SPDX-License-Identifier: MIT
 *
 * volume_root.h: the owner of a new volume's root directory.
 */
#ifndef PACTFS_CLI_VOLUME_ROOT_H
#define PACTFS_CLI_VOLUME_ROOT_H

#include "admin/cell_client.h"

/* Adds it to a "volume-create" request. `owner` is USER[:GROUP], by name or
 * number; NULL: the user who runs the command. Returns an exit code. */
int volume_add_root_owner(const char *owner, json_t *request);
/* Does the root directory of the existing volume belong to `owner`? Says if not. */
int volume_check_root_owner(const char *home, const char *volume, const char *owner);

#endif
