/* SPDX-License-Identifier: MIT
 *
 * sources.h: which node the dashboard believes. A node reports what it can reach, so the report of
 * a partitioned node describes the partition, not the cell. Thread-safe.
 *
 * Answers are as in admin/cell_client.h. Their "source" is the name of the node that gave them, and
 * is missing if that is not known.
 *
 * Invariants
 *   SO1  If an overview lacks answers, the silent nodes and two others are asked for theirs. The
 *        informant is the node whose overview has the most answers; this machine's wins a tie.
 *   SO2  A node that gives no answer in time is not waited for again within SOURCES_PASSED_MS. Only
 *        an overview's timeout counts for overviews: other questions may wait for a volume.
 */
#ifndef PACTFS_DASHBOARD_SOURCES_H
#define PACTFS_DASHBOARD_SOURCES_H

#include <jansson.h>

#define SOURCES_PASSED_MS 5000u

struct sources;

/* It lives as long as the process. */
struct sources *sources_new(const char *home);

/* The informant's answer to `overview`, with "any_home", which names the cell's home in a command.
 * A node that answers only when it is asked directly has its own row. "unreached" marks a row whose
 * machine gives no sign of life, not even a refused connection. If this machine's node is not
 * running, its row has "stopped_home", and a refusal has its name as "stopped_node". */
json_t *sources_overview(struct sources *sources);

/* All of these consume `request`. The first asks the informant, if it can. */
json_t *sources_ask(struct sources *sources, json_t *request, int timeout_ms);
/* Asks this machine's node, and any other if that is silent. */
json_t *sources_ask_nearest(struct sources *sources, json_t *request, int timeout_ms);
/* For a request that needs the administrator role, which a home may have only through its node.
 * If that runs and is not the informant, the informant is asked first. */
json_t *sources_ask_as_owner(struct sources *sources, json_t *request, int timeout_ms);

#endif
