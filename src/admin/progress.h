/* SPDX-License-Identifier: MIT
 *
 * progress.h: shows how far a node has got with moving data: a bar on a terminal, else a line for
 * each tenth.
 */
#ifndef PACTFS_ADMIN_PROGRESS_H
#define PACTFS_ADMIN_PROGRESS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Zero at first. */
struct progress {
    bool drawn;          /* the cursor is behind a bar */
    unsigned tenths;     /* that were printed last, and one */
    char waits_for[400]; /* that was printed last */
};

/* Draws "[###   ] 1.0 GiB of 2.0 GiB" over the current line. `total` is not 0. */
void progress_draw(uint64_t done, uint64_t total);
/* For cell_work.line, with a struct progress: shows the line's "progress", which is a text, or has
 * "text" and perhaps "bytes_done", "bytes_total" and "waits_for". */
void progress_show(void *ctx, const json_t *line);
/* Before anything else is printed. */
void progress_clear(struct progress *progress);

#endif
