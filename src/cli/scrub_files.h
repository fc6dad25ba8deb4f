/* SPDX-License-Identifier: MIT
 *
 * scrub_files.h: pactfs scrub --files. It reads every file as a client without a cache does, so it
 * finds each cause alike: bad sectors, lost chunks and lost S3 objects.
 */
#ifndef PACTFS_CLI_SCRUB_FILES_H
#define PACTFS_CLI_SCRUB_FILES_H

#include <stdbool.h>

#include "node/client/volume_id.h"

/* Lists the paths that cannot be read, in `volume` of the cell of `home`, or with NULL in the
 * running local volume of `home`. `snapshots`: also in each of those. Returns the exit code. */
int scrub_files(const char *home, const struct volume_id *volume, bool snapshots, bool json);

#endif
