/* SPDX-License-Identifier: MIT
 *
 * container.h: how mounts outlive the container of the mount service.
 *
 * A runtime ends a container by killing its cgroup, so a mount's process starts outside of it. It
 * stays in the container's mount namespace, which keeps its program and libraries reachable. The
 * next container then takes each mount over by a handover into its own namespace, with its own
 * program; the old namespace ends with its last process.
 */
#ifndef PACTFS_CSI_CONTAINER_H
#define PACTFS_CSI_CONTAINER_H

#include <sys/types.h>

#include "core/base/err.h"

#define CONTAINER_CGROUP "pactfs-mounts"

/* `root` shows the host's /sys/fs/cgroup, with its hierarchies of either version. An error, with a
 * sentence: none is mounted there. */
enum err container_check_cgroups(const char *root, struct store_error *error);
/* Moves this process to the root of each version 1 hierarchy there, and to CONTAINER_CGROUP in that
 * of version 2. */
enum err container_leave_cgroups(const char *root, struct store_error *error);

/* Hands over the driver's mounts of this home that run another program than the process `service`,
 * or in another mount namespace. One that refuses is logged, and goes on as it is. */
void container_adopt_mounts(const char *home, pid_t service);

#endif
