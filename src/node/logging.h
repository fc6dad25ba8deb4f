/* SPDX-License-Identifier: MIT
 *
 * logging.h: how much a process writes to its log: the level, and which operations are slow. Both
 * are given at the start, or while it runs by the request
 *
 *     {"request": "log", "level": "debug", "slow": "500ms"}     "slow": "off": none is told
 *
 * which answers what holds from then on; without level and slow it only looks.
 */
#ifndef PACTFS_NODE_LOGGING_H
#define PACTFS_NODE_LOGGING_H

#include <jansson.h>

#include "core/metrics/activity.h"

/* Of options and requests; NULL leaves it as it is. USAGE with a sentence, and nothing changed. */
enum err logging_set(const char *level, const char *slow, struct store_error *error);
json_t *logging_request(const json_t *request);

/* What slow requests of this activity are compared with, and told about by `slow`. */
void logging_watch(struct activity *activity,
                   void (*slow)(void *ctx, const struct activity_event *event), void *ctx);
/* That time, for an activity on another thread, which needs a copy of its own. */
uint64_t logging_slow_ns(void);
/* The line of a slow request: `volume` NULL: there is only one; `who` asked. */
void logging_slow(const char *volume, const char *who, const struct activity_event *event);

#endif
