/* SPDX-License-Identifier: MIT
 *
 * command_cache.h: pactfs cache.
 */
#ifndef PACTFS_CLI_COMMAND_CACHE_H
#define PACTFS_CLI_COMMAND_CACHE_H

#include "admin/admin.h"

int command_cache(const struct arguments *arguments);

#endif
