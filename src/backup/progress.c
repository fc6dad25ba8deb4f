/* SPDX-License-Identifier: MIT
 *
 * progress.c: the progress line of a backup, a check or a restore; see backup.h.
 */
#include <stdio.h>
#include <unistd.h>

#include "backup/backup.h"

void backup_progress(const char *line)
{
    static bool drawn;
    if (!isatty(STDERR_FILENO) || (!line && !drawn))
        return;
    fprintf(stderr, "\r\033[K%s", line ? line : "");
    fflush(stderr);
    drawn = line != NULL;
}
