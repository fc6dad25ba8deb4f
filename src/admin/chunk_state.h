/* SPDX-License-Identifier: MIT
 *
 * chunk_state.h: the lines of pactfs volume show about a volume's chunks.
 */
#ifndef PACTFS_ADMIN_CHUNK_STATE_H
#define PACTFS_ADMIN_CHUNK_STATE_H

#include "admin/cell_client.h"
#include "core/cell/report/volume.h"

/* `returning`: the member "return" of the same answer. */
void chunks_print(const struct volume_report *volume, const json_t *returning);

#endif
