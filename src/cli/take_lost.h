/* SPDX-License-Identifier: MIT
 *
 * take_lost.h: pactfs hoard delete --dry-run: what would be lost with this machine's copy.
 */
#ifndef PACTFS_CLI_TAKE_LOST_H
#define PACTFS_CLI_TAKE_LOST_H

#include <jansson.h>
#include <stdbool.h>

#include "admin/resolve.h"
#include "node/mount/copy_home.h"

enum hoard_history {
    HISTORY_KEPT,    /* the volume has the hoard's position, or that names no timeline */
    HISTORY_LOST,    /* it has lost changes that the hoard has */
    HISTORY_UNHEARD, /* it does not answer */
};

bool take_lost_volume_answers(const struct volume_ref *volume);
/* Of a hoard that no mount uses. It may ask the volume. */
enum hoard_history take_lost_history(const struct volume_ref *volume, const struct copy_home *copy);

/* Prints it, and changes nothing. `told`: what the mount's process answers to "tentative"; NULL: no
 * process uses the copy. Returns the exit code. */
int take_lost_say(const char *home, const struct volume_ref *ref, const json_t *told, bool json);

#endif
