/* SPDX-License-Identifier: MIT
 *
 * copy.h: copies a snapshot into an empty volume, without a mount. The copy has all file types,
 * holes, hard links, owners, modes, times and extended attributes, but no quotas.
 */
#ifndef PACTFS_CSI_COPY_H
#define PACTFS_CSI_COPY_H

#include "node/client/errand.h"

/* `state` is its number in the list of snapshots. errand_close makes the copy durable. */
enum err snapshot_copy(struct errand *from, uint64_t state, struct errand *to);
/* The size of a volume that can hold the copy, in which files share no chunks. It lists all
 * directories, and reads no file. */
enum err snapshot_measure(struct errand *from, uint64_t state, uint64_t *bytes);

#endif
