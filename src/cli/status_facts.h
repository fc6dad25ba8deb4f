/* SPDX-License-Identifier: MIT
 *
 * status_facts.h: the facts that pactfs status has for a diagnosis: the answer of one node, this
 * machine's clock, and the certificates.
 */
#ifndef PACTFS_CLI_STATUS_FACTS_H
#define PACTFS_CLI_STATUS_FACTS_H

#include "admin/cell_client.h"
#include "core/cell/diagnosis/diagnosis.h"

/* The facts point into the home, the status and the arena. May ask the cell for certificates. */
struct cell_facts status_facts(const struct cell_home *home, const struct status_report *status,
                               struct arena *arena);

#endif
