/* SPDX-License-Identifier: MIT
 *
 * clock_file.h: the text of HOME/clock.json (clock.h).
 */
#ifndef PACTFS_NODE_CELL_MACHINES_CLOCK_FILE_H
#define PACTFS_NODE_CELL_MACHINES_CLOCK_FILE_H

#include <jansson.h>

#include "core/base/bytes.h"
#include "core/membership/cell_time.h"

/* 0 if the member is no plausible time. */
int64_t clock_time_in(const json_t *object, const char *name);
json_t *clock_period_json(int64_t from, int64_t to);

/* Sets the fields of *time that outlast a restart, and returns the caller's array of undated
 * periods. Whatever is unreadable counts as absent. */
json_t *clock_file_decode(struct bytes text, struct cell_time *time);
/* The caller frees the text. */
char *clock_file_encode(const struct cell_time *time, json_t *undated);

#endif
