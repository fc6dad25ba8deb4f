/* SPDX-License-Identifier: MIT
 *
 * start.h: store_open in two steps, for a caller whose loop is running. A job must not start timers
 * or other jobs (env.h), and an open store does both.
 */
#ifndef PACTFS_STORE_START_H
#define PACTFS_STORE_START_H

#include "core/store/store.h"

/* From a job: the blocking part of store_open, with its errors. */
enum err store_load(struct env *env, const struct store_options *options, struct store **out,
                    struct store_error *error);
/* On the loop, once, before any other use of a loaded store. */
void store_start(struct store *store);

#endif
