/* SPDX-License-Identifier: MIT
 *
 * progress.h: the progress line of a backup, a check or a restore, on a terminal.
 */
#ifndef PACTFS_BACKUP_PROGRESS_H
#define PACTFS_BACKUP_PROGRESS_H

#include <stdint.h>

/* Replaces the line; NULL: it is gone. */
void backup_progress(const char *line);
/* Shows both amounts, at most five times a second. total 0: it is not known yet. */
void backup_progress_of(uint64_t files, uint64_t bytes, uint64_t total);

#endif
