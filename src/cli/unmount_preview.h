/* SPDX-License-Identifier: MIT
 *
 * unmount_preview.h: the dry run of unmounting a directory.
 */
#ifndef PACTFS_CLI_UNMOUNT_PREVIEW_H
#define PACTFS_CLI_UNMOUNT_PREVIEW_H

#include "admin/dry_run.h"

/* Names the programs that use the mount, and fails if they would prevent it. Asks only the kernel,
 * so it also works while the volume hangs. Returns the exit code. */
int unmount_preview(const struct arguments *arguments, const char *dir);

#endif
