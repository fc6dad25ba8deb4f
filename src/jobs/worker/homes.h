/* SPDX-License-Identifier: MIT
 *
 * homes.h: finding the PactFS homes in the directories that jobs see (J4). No list knows them all:
 * a home may be stopped, copied or another user's. So the directories are searched. An index keeps
 * their change times, and a later search reads only those that have changed.
 */
#ifndef PACTFS_JOBS_WORKER_HOMES_H
#define PACTFS_JOBS_WORKER_HOMES_H

#include "core/base/err.h"
#include "core/jobs/fields.h"

struct home_index; /* NULL at first; it lasts as long as the process */

/* Adds each home at or below the "dir"s of `roots`, with the key "hide". A root may be a link. The
 * roots must be the same at each call. LIMIT: there are too many directories. IO. */
enum err homes_search(struct home_index **index, const struct fields *roots, struct fields *found,
                      struct store_error *error);

#endif
