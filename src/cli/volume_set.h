/* SPDX-License-Identifier: MIT
 *
 * volume_set.h: pactfs volume set. It says what a change deletes, and on a terminal it asks first.
 */
#ifndef PACTFS_CLI_VOLUME_SET_H
#define PACTFS_CLI_VOLUME_SET_H

#include "admin/cell_client.h"

int volume_set(const struct arguments *arguments, const struct cell_home *home);

#endif
