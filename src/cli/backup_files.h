/* SPDX-License-Identifier: MIT
 *
 * backup_files.h: the output of `pactfs backup list --files`.
 */
#ifndef PACTFS_CLI_BACKUP_FILES_H
#define PACTFS_CLI_BACKUP_FILES_H

#include "backup/chain.h"

struct arguments;

/* Prints the tree that bt_reach has found at `only`, sorted by path. The paths begin at the
 * volume's root, so --only takes them. `is_sound`: for "ok" in JSON. */
void backup_print_files(const struct arguments *arguments, const struct chain *chain,
                        const char *only, bool is_sound);

#endif
