/* SPDX-License-Identifier: MIT
 *
 * create.h: CreateVolume. The invariants are in claim.h.
 */
#ifndef PACTFS_CSI_CREATE_H
#define PACTFS_CSI_CREATE_H

#include "csi/claim.h"

/* For method->admit. */
bool create_admit(struct rpc *call);
/* Creates the volume, or finishes or finds the one of an earlier call. It is then ready. */
bool create_claim(struct rpc *call, struct claim *out);
/* The lock that keeps a volume from being deleted while it is cloned. */
const char *create_source_lock(struct rpc *call, const struct handle *source);

#endif
