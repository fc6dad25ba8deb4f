/* SPDX-License-Identifier: MIT
 *
 * inventory.h: the verbs about one node, and about this machine's mounts. They return exit codes.
 */
#ifndef PACTFS_CLI_INVENTORY_H
#define PACTFS_CLI_INVENTORY_H

#include "admin/admin.h"

int node_show(const struct arguments *arguments);    /* NODE, by default this machine */
int node_replace(const struct arguments *arguments); /* NODE NEW */
int mount_list(const struct arguments *arguments);

#endif
