/* SPDX-License-Identifier: MIT
 *
 * chunk_state.h: what "chunks" in a primary's answer about its volume means, for the commands and
 * the dashboard.
 */
#ifndef PACTFS_ADMIN_CHUNK_STATE_H
#define PACTFS_ADMIN_CHUNK_STATE_H

#include "admin/cell_client.h"
#include "core/base/text.h"

/* Adds what happens about it: "copying at 80 MiB/s; all are back in about 12s". */
void chunks_outlook(const json_t *volume, struct text *out);
/* The lines of pactfs volume show. */
void chunks_print(const json_t *volume);

#endif
