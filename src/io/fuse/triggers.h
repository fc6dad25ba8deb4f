/* SPDX-License-Identifier: MIT
 *
 * triggers.h: a *trigger* is an empty directory of the name space, which is mounted inside a volume
 * where another volume belongs (automount/inner.c). It does not keep the outer volume mounted.
 */
#ifndef PACTFS_IO_FUSE_TRIGGERS_H
#define PACTFS_IO_FUSE_TRIGGERS_H

#include "io/fuse/point.h"
#include "io/os/mountinfo.h"

#define SPACE_TYPE "pactfs-names" /* the kernel's table of mounts calls it fuse.pactfs-names */

bool is_trigger(const struct mount_entry *entry);
/* Is a volume mounted on a trigger in any mount of this device? `path` gets its directory. */
bool triggers_in_use(uint32_t major, uint32_t minor, char path[MOUNT_PATH_MAX]);
/* Unmounts those triggers, unless one is in use. Blocking. */
void triggers_remove(uint32_t major, uint32_t minor);

#endif
