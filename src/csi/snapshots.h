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
/* The smallest request for a claim that is sure to hold a copy; 0: any, or the volume has no size.
 * It is the request of the snapshot's own claim, unless files there share chunks and need more. */
bool snapshots_restore_size(struct rpc *call, const struct csi_snapshot *snapshot, uint64_t *bytes);
/* Takes and deletes the snapshot of out->volume from which the volume `clone` is copied. It is not
 * listed, and does not keep its volume. Taking it replaces an earlier one. */
bool snapshots_take_for_clone(struct rpc *call, const char *clone, struct csi_snapshot *out);
bool snapshots_delete_for_clone(struct rpc *call, const char *clone, const struct claim *source);
/* Deletes the volume, or releases it if it has snapshots of the driver (claim.h, CL3). */
bool snapshots_release(struct rpc *call, struct claim *claim);

#endif
