/* SPDX-License-Identifier: MIT
 *
 * down_check.h: before a node of a cell stops, finds out what would stop with it.
 */
#ifndef PACTFS_CLI_DOWN_CHECK_H
#define PACTFS_CLI_DOWN_CHECK_H

#include "admin/admin.h"

/* Asks for confirmation if a volume or the registry needs the running node of the home `path`, or
 * if it cannot find that out. With --if-safe it refuses instead; with --yes, and for a cell's only
 * node, it warns. --force alone skips the check. EXIT_DONE: the node may stop. */
int down_check(const struct arguments *arguments, const char *path);

#endif
