/* SPDX-License-Identifier: MIT
 *
 * command_salvage.h: pactfs salvage.
 */
#ifndef PACTFS_CLI_COMMAND_SALVAGE_H
#define PACTFS_CLI_COMMAND_SALVAGE_H

#include "admin/admin.h"

#define SALVAGE_WORDS_MAX 32u

int command_salvage(const struct arguments *arguments);
/* pactfs umount. False: its argument is no salvage mount. */
bool umount_salvaged(const struct arguments *arguments, int *code);

#endif
