/* SPDX-License-Identifier: MIT
 *
 * progress.c: the progress line of a backup, a check or a restore; see progress.h.
 */
#include "backup/progress.h"

#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "admin/admin.h"

#define REDRAW_NS UINT64_C(200000000)

void backup_progress(const char *line)
{
    static bool drawn;
    if (!isatty(STDERR_FILENO) || (!line && !drawn))
        return;
    fprintf(stderr, "\r\033[K%s", line ? line : "");
    fflush(stderr);
    drawn = line != NULL;
}

void backup_progress_of(uint64_t files, uint64_t bytes, uint64_t total)
{
    static uint64_t drawn_ns;
    static bool had_total;
    char line[160], done[32], all[32];
    if (uv_hrtime() - drawn_ns < REDRAW_NS && had_total == (total > 0))
        return;
    drawn_ns = uv_hrtime();
    had_total = total > 0;
    int len = snprintf(line, sizeof line, "%llu files, %s", (unsigned long long)files,
                       print_bytes(bytes, done, sizeof done));
    if (total)
        snprintf(line + len, sizeof line - (size_t)len, " of %s (%u%%)",
                 print_bytes(total, all, sizeof all),
                 (unsigned)(100.0 * (double)bytes / (double)total));
    backup_progress(line);
}
