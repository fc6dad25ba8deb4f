/* SPDX-License-Identifier: MIT
 *
 * lagging.h: the clients of a volume that do not go by its present contract.
 */
#ifndef PACTFS_CLI_LAGGING_H
#define PACTFS_CLI_LAGGING_H

#include "admin/cell_client.h"
#include "core/contract/contract.h"

/* An array with a sentence for each, which has the way out. It waits up to `within_ms` for them to
 * follow. If the cell does not list its clients for this home, only the home's mounts are asked. */
json_t *lagging_clients(const struct cell_home *home, const char *uuid,
                        const struct contract *contract, uint32_t within_ms);

#endif
