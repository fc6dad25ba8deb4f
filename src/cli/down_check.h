/* SPDX-License-Identifier: MIT
 *
 * down_check.h: before a node of a cell stops, finds out what would stop with it.
 */
#ifndef PACTFS_CLI_DOWN_CHECK_H
#define PACTFS_CLI_DOWN_CHECK_H

#include "admin/admin.h"

/* Warns of the volumes and the registry that need the running node of the home `path`.
 * With --if-safe it refuses instead, also if it cannot find out: the result is then not EXIT_DONE.
 * --force alone skips the check. */
int down_check(const struct arguments *arguments, const char *path);

#endif
