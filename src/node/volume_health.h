/* SPDX-License-Identifier: MIT
 *
 * volume_health.h: reads the facts of core/cell/health.h from a volume's report
 * (node/cell/report.h), and writes the verdict as JSON. It decides nothing. The report's member
 * "evidence" has each replica's statement about itself (node/cell/health/evidence.h).
 */
#ifndef PACTFS_NODE_VOLUME_HEALTH_H
#define PACTFS_NODE_VOLUME_HEALTH_H

#include <jansson.h>

#include "core/base/roughly.h"
#include "core/cell/health.h"

json_t *space_use_json(const struct space_use *use); /* report_json.c */

/* The verdict points into the report. */
struct volume_health volume_health(const json_t *report);
/* Sets "health", "health_text" and "tolerance" in `row`, which may be the report itself:
 *
 *     "tolerance": {"failures", "designed", "cause", "text", "needs": [NODE...], "needs_all"}
 *
 * "needs" are the numbers of the nodes without which the volume may stop. */
void volume_health_put(json_t *row, const json_t *report);

/* False: the report's contract is not understood, because a newer node wrote it. */
bool volume_contract(const json_t *report, struct contract *out);
/* Those that are reachable; where replicas vote or answer alone, the others stay in the view. */
uint32_t volume_members(const json_t *report);
/* health_is_complete */
bool volume_whole(const json_t *report);
/* Damaged places that are not repaired yet: in the reporting replica, and in all replicas. */
uint64_t replica_damage(const json_t *report);
uint64_t volume_damage(const json_t *report);
/* How many snapshots, the oldest, the complete replicas cannot read. Nodes of 0.4 do not say. */
struct snapshot_losses {
    uint64_t least, most, at_primary;
    const char *best,
        *worst; /* the names of nodes with `least` and `most`, in the report; or NULL */
};
struct snapshot_losses volume_snapshot_losses(const json_t *report);
/* Is a copy of a chunk missing or misplaced? */
bool chunks_lack(const json_t *report);

/* --- parts of reports; each reader takes NULL, and its result points into the JSON --- */

const char *statement_name(enum statement statement); /* "read-only"; static */
/* {"unreachable", "wanted", "members": [{"node", "name", "state": works, down or out}]} */
json_t *registry_facts_json(const struct registry_facts *registry);
struct registry_facts registry_facts_read(const json_t *json);
struct space_use space_use_read(const json_t *json);
/* What space_print says of it. Returns buf. */
const char *space_use_words(const json_t *json, char buf[256]);

#endif
