/* SPDX-License-Identifier: MIT
 *
 * capability.h: what a request says about the way to mount a volume.
 */
#ifndef PACTFS_CSI_CAPABILITY_H
#define PACTFS_CSI_CAPABILITY_H

#include "csi/rpc.h"

#define CAPABILITY_FLAGS_MAX 80u

struct capability {
    bool read_only, noexec; /* of the published mount */
    bool for_readers;       /* its access mode is */
    bool sync, dirsync;     /* the staging mount must have them */
    /* Of mount(8), for the staging mount: each with a comma before it, and cache=SIZE last. */
    char flags[CAPABILITY_FLAGS_MAX];
};

/* INVALID_ARGUMENT: it is absent, for a block device, or has an unknown mode, type or flag. */
bool capability_read(struct rpc *call, const Csi__Capability *given, struct capability *out);
bool capabilities_check(struct rpc *call, Csi__Capability *const *given, size_t count);
/* Are some of these checked ones for readers only, and others for writers? */
bool capabilities_are_mixed(Csi__Capability *const *given, size_t count);

#endif
