/* SPDX-License-Identifier: MIT
 *
 * volume_evict.h: silent clients in `pactfs volume show`, and `pactfs volume evict`.
 */
#ifndef PACTFS_CLI_VOLUME_EVICT_H
#define PACTFS_CLI_VOLUME_EVICT_H

#include "cli/volume.h"
#include "core/cell/report/node.h"

void volume_print_silent(const struct volume_report *volume);
int volume_evict(const struct arguments *arguments, const struct cell_home *home);

#endif
