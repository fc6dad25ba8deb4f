/* SPDX-License-Identifier: MIT
 *
 * commands.h: the commands of the name space: what the table of commands has to know.
 */
#ifndef PACTFS_CLI_SPACE_COMMANDS_H
#define PACTFS_CLI_SPACE_COMMANDS_H

#include "admin/admin.h"

int command_mount_any(const struct arguments *arguments);  /* command_mount, and mount --all */
int command_umount_any(const struct arguments *arguments); /* command_umount, and of the same */
int command_names(const struct arguments *arguments);      /* the process of mount --all */

#endif
