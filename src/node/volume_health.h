/* SPDX-License-Identifier: MIT
 *
 * volume_health.h: core/cell/report/verdict.h, for callers that only pass a volume's report on.
 */
#ifndef PACTFS_NODE_VOLUME_HEALTH_H
#define PACTFS_NODE_VOLUME_HEALTH_H

#include "core/base/roughly.h"
#include "core/cell/report/verdict.h"
#include "node/report_json.h"

/* The verdict points into the JSON. */
struct volume_health volume_health(const json_t *report);
/* Sets "health", "health_text" and "tolerance" in `row`, which may be the report itself. */
void volume_health_put(json_t *row, const json_t *report);
bool volume_contract(const json_t *report, struct contract *out);

#endif
