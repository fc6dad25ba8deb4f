/* SPDX-License-Identifier: MIT
 *
 * commands.h: the verbs of `pactfs records`.
 */
#ifndef PACTFS_CLI_RECORDS_COMMANDS_H
#define PACTFS_CLI_RECORDS_COMMANDS_H

#include "admin/admin.h"

int records_scan(const struct arguments *arguments);
int records_get(const struct arguments *arguments);
int records_put(const struct arguments *arguments);
int records_load(const struct arguments *arguments);
int records_delete(const struct arguments *arguments);

#endif
