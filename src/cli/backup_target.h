/* SPDX-License-Identifier: MIT
 *
 * backup_target.h: what the TARGET of `pactfs backup` names: a path, s3://BUCKET/PREFIX, or the
 * cell's store s3:NAME.
 *
 * Invariants
 *   BA1  A word that looks remote never becomes a local folder.
 *   BA2  No request carries a store's access keys: they come from the node's saved registry.
 */
#ifndef PACTFS_CLI_BACKUP_TARGET_H
#define PACTFS_CLI_BACKUP_TARGET_H

#include "admin/admin.h"
#include "backup/offsite.h"

/* These return an exit code, after saying what is wrong. */

/* Sets *out to NULL for a path. The caller frees it, also after an error. */
int backup_target_find(const struct arguments *arguments, const char *word, bool writes,
                       struct offsite_address **out);
/* BA1, for a path that will be written. */
int backup_check_local(const char *word);

#endif
