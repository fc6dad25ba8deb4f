/* SPDX-License-Identifier: MIT
 *
 * waits.h: asks the cell what its controllers wait for (core/cell/waits.h). A cell that does not
 * answer, or runs release 0.5, has no waits.
 */
#ifndef PACTFS_ADMIN_WAITS_H
#define PACTFS_ADMIN_WAITS_H

#include "admin/admin.h"
#include "admin/cell_client.h"

/* The cause and the remedy of that controller's first wait. False: it has none. */
bool waits_ask(const struct cell_home *home, const char *controller, struct store_error *out);

/* For a dry run: the waits that the node's departure would meet, as an array; the caller's. Pins
 * pass to `successor`, unless that is 0. */
json_t *waits_foresee(const struct cell_home *home, uint32_t leaver, uint32_t successor);

#endif
