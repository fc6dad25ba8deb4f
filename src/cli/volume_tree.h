/* SPDX-License-Identifier: MIT
 *
 * volume_tree.h: what the commands on volumes do for the cell's tree. A volume inside another one
 * needs a mount point there (core/fs/mount_point.h). The administrator's command makes and removes
 * it, because the clients that mount it may lack the right.
 *
 * All functions return exit codes, and say what is wrong.
 */
#ifndef PACTFS_CLI_VOLUME_TREE_H
#define PACTFS_CLI_VOLUME_TREE_H

#include "admin/cell_client.h"
#include "core/contract/contract.h"

/* Checks the form of --path, which implies mount = auto. `words` are the command's KEY=VALUE. */
int volume_tree_enter(const char *path, const char *const *words, struct contract *contract);
/* Before a change: would a file be hidden, or in the way, if the volume had this path? `uuid` is ""
 * for a new volume. It asks before the volume encloses others. */
int volume_tree_check(const struct arguments *arguments, const struct cell_home *home,
                      const char *uuid, const char *path);
/* After a change, whose answer may have "old_path" and "path": adapts the mount points. */
int volume_tree_follow(const struct cell_home *home, const char *uuid, const json_t *answer);
/* Says where such an answer has put the volume, unless that is plain from its name. */
void volume_tree_print(const json_t *answer);

#endif
