/* SPDX-License-Identifier: MIT
 *
 * mv_operands.h: the paths that a running mv(1) was given. It has no descriptor open for a
 * directory, a symbolic link or a FIFO when it copies one, so only its command line names them.
 *
 * A view's process asks this while a program waits for it. So nothing here looks into a view: the
 * part of a path that lies in one is taken as text.
 */
#ifndef PACTFS_CLI_TXN_MV_OPERANDS_H
#define PACTFS_CLI_TXN_MV_OPERANDS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/base/text.h"

/* One run of mv. It has no padding. */
struct mv_run {
    uint64_t thread, started;
};

/* False: the thread belongs to another program. */
bool mv_run_of(uint32_t thread, struct mv_run *out);

/* `views`: their mount points, each ended by a NUL. `path` is absolute and canonical. */
bool path_in_views(const struct text *views, const char *path);

/* Calls `each` with the canonical path of every word that leads out of the views, until that
 * returns false. A symbolic link at the end is not followed. Also false if /proc has no words. */
bool mv_each_operand(const struct mv_run *run, const struct text *views,
                     bool (*each)(void *ctx, char path[PATH_MAX]), void *ctx);

#endif
