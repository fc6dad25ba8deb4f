/* SPDX-License-Identifier: MIT
 *
 * lost_grant.h: why a mount of a restricted client reaches nothing.
 */
#ifndef PACTFS_CLI_ACCESS_LOST_GRANT_H
#define PACTFS_CLI_ACCESS_LOST_GRANT_H

#include "admin/mounts.h"

/* The cause and the way out. NULL: it has a grant or needs none, or the cell is silent. */
const char *lost_grant(const char *home, const struct mount_entry *entry);

#endif
