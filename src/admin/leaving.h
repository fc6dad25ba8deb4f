/* SPDX-License-Identifier: MIT
 *
 * leaving.h: the process of a one-volume home is *leaving* while it unmounts or stops.
 */
#ifndef PACTFS_ADMIN_LEAVING_H
#define PACTFS_ADMIN_LEAVING_H

#include "admin/admin.h"

/* Whether this answer to `status` names a mount that is being unmounted, or was detached. */
bool leaving_unmounts(const json_t *status);

/* Asks the process. With `same_namespace`, a mount that the caller cannot see counts as gone. */
bool leaving_now(struct client *client, const char *home, bool same_namespace);

/* Returns when no process of the home is leaving, or after 10 s. Reports a long wait on stderr. */
void leaving_await(const char *home);

#endif
