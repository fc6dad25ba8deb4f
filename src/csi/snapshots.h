/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: what the controller's calls for volumes need of its snapshots.
 */
#ifndef PACTFS_CSI_SNAPSHOTS_H
#define PACTFS_CSI_SNAPSHOTS_H

#include "csi/claim.h"

struct csi_snapshot {
    struct claim volume;
    uint64_t state; /* for snapshot_copy */
};

/* NOT_FOUND: there is none with this ID. */
bool snapshots_find(struct rpc *call, const char *id, struct csi_snapshot *out);
/* Deletes the volume, or releases it if it has snapshots of the driver (claim.h, CL3). */
bool snapshots_release(struct rpc *call, struct claim *claim);

#endif
