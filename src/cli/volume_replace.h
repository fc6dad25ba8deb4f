/* SPDX-License-Identifier: MIT
 *
 * volume_replace.h: replaces one replica of a volume with `replicate = byzantine`.
 */
#ifndef PACTFS_CLI_VOLUME_REPLACE_H
#define PACTFS_CLI_VOLUME_REPLACE_H

#include "admin/cell_client.h"
#include "node/client/trust.h"

/* `volume`: the answer to volume-show; `on`: the numbers of the nodes that shall have the replicas.
 * Both stay the caller's. Needs the owner's key in `home`. Returns an exit code. */
int volume_replace(const struct arguments *arguments, const struct cell_home *home,
                   const json_t *volume, json_t *on);
/* Signs next->charter as the amendment of next->record, and returns the cell's answer to it. */
json_t *volume_amend(const struct cell_home *home, const struct trust *trust, struct signer *owner,
                     const struct trusted *next);

#endif
