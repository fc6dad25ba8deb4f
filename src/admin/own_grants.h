/* SPDX-License-Identifier: MIT
 *
 * own_grants.h: the grants of this machine, for commands on a restricted client. They only find
 * paths and explain refusals; the nodes enforce the grants (node/cell/access/access.h).
 */
#ifndef PACTFS_ADMIN_OWN_GRANTS_H
#define PACTFS_ADMIN_OWN_GRANTS_H

#include <jansson.h>
#include <stdbool.h>

/* {"grants", "machine_deleted"} for the volume with this name or UUID, or with NULL for all; the
 * caller's. NULL: the machine is not restricted, or the cell does not answer. */
json_t *own_grants(const char *home, const char *volume);

/* Each includes those before it. */
enum grant_need { NEED_WHOLE_VOLUME, NEED_WRITABLE_VOLUME, NEED_NO_SQUASH };

/* True after saying that the machine is restricted, and lacks such a grant. */
bool own_grants_refuse(const char *home, const char *volume, enum grant_need need);

#endif
