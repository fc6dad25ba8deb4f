/* SPDX-License-Identifier: MIT
 *
 * mounter.h: the mount service, which starts mounts for the node plugin. A connection carries one
 * line of JSON each way: {"request": "stage", "id", "dir", "flags"}, and an administrative answer.
 */
#ifndef PACTFS_CSI_MOUNTER_H
#define PACTFS_CSI_MOUNTER_H

#include "csi/rpc.h"
#include "csi/staging.h"

/* Until SIGTERM or SIGINT. Returns the exit code. */
int mounter_run(const struct driver *driver);

/* In a worker: staging_mount by the mount service, or by this process if the driver has none. */
json_t *mounter_stage(const struct driver *driver, const struct staging *staging);

/* The refusal for a caller in another PID namespace. */
json_t *mounter_refuse_stranger(void);

#endif
