/* SPDX-License-Identifier: MIT
 *
 * take_lost.h: pactfs take --off --dry-run: what would be lost with this machine's copy.
 */
#ifndef PACTFS_CLI_TAKE_LOST_H
#define PACTFS_CLI_TAKE_LOST_H

#include <jansson.h>
#include <stdbool.h>

#include "node/client/volume_id.h"

/* Prints it, and changes nothing. `told`: what the mount's process answers to "tentative"; NULL: no
 * process uses the copy. Returns the exit code. */
int take_lost_say(const char *home, const struct volume_id *id, const json_t *told, bool json);

#endif
