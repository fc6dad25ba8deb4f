/* SPDX-License-Identifier: MIT
 *
 * paths_now.h: how paths that were taken along are called now.
 */
#ifndef PACTFS_CLI_PATHS_NOW_H
#define PACTFS_CLI_PATHS_NOW_H

#include <jansson.h>

/* Each of `paths`, [{"ino", "path"}], gets "now": its path in the mount at `dir`, null when it is
 * gone; or nothing, when it was not found soon, or may be in a directory that cannot be read. What
 * was renamed is looked for by its inode. */
void paths_now_find(const char *dir, json_t *paths);

#endif
