/* SPDX-License-Identifier: MIT
 *
 * background.h: the mount option bg. If the cell does not answer in time, mount(8) returns, and
 * another process goes on trying.
 */
#ifndef PACTFS_MOUNT_HELPER_BACKGROUND_H
#define PACTFS_MOUNT_HELPER_BACKGROUND_H

#include <stdbool.h>

#include "mount_helper/options.h"

/* Is the caller prepared to wait for the mount without a time limit? Such is a mount unit with
 * x-systemd.mount-timeout=infinity: the units that need the mount then start when it is there. */
bool background_caller_waits(const struct asked *asked);

/* Runs the helper's command line again with timeout=forever, apart from the caller. Returns an exit
 * code, after saying what happens. */
int background_retry(const struct asked *asked);

#endif
