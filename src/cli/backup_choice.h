/* SPDX-License-Identifier: MIT
 *
 * backup_choice.h: opens the backup that TARGET, --volume, --at and --snapshot mean. So `backup
 * list` shows the files that `backup restore` restores.
 */
#ifndef PACTFS_CLI_BACKUP_CHOICE_H
#define PACTFS_CLI_BACKUP_CHOICE_H

#include "backup/backup.h"
#include "cli/restore_snapshots.h"

/* As shelf_read, of a path or of S3. */
enum err backup_read_shelf(const char *path, const struct backup_access *access, struct shelf *out,
                           struct store_error *error);

/* `newer` is an unreadable file that may be the backup that was asked for; or NULL. */
typedef int use_backup(const struct arguments *arguments, struct chain *chain,
                       const struct restore_origin *origin, const char *newer);
/* Returns the exit code of `use`; or another, after saying why no backup opens. */
int backup_use_chosen(const struct arguments *arguments, const struct backup_access *access,
                      use_backup *use);

#endif
