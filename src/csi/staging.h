/* SPDX-License-Identifier: MIT
 *
 * staging.h: a volume's one mount on a node, which pods share through bind mounts.
 *
 * Invariants
 *   SG1  One process at a time mounts or unmounts a staging directory. The lock is in the home,
 *        because the mount service can go on with a request of a node plugin that was killed.
 *   SG2  A mount is replaced only when the kernel says that it is dead.
 *   SG3  A mount that ends leaves its bind mounts in place, where they give errors. So a container
 *        that restarts never finds the empty directory below.
 *   SG4  A volume counts as unstaged only when no journal of this home holds changes for it.
 *
 * Answers are those of administrative requests (io/control/refusal.h), and the caller's.
 */
#ifndef PACTFS_CSI_STAGING_H
#define PACTFS_CSI_STAGING_H

#include <jansson.h>

#include "csi/handle.h"

struct staging {
    const char *home;
    const struct handle *handle;
    const char *dir;   /* resolved */
    const char *flags; /* as in struct capability */
};

/* Is the volume mounted there, with a process behind it? That process may hang. */
bool staging_is_served(const struct staging *staging);
/* Unless it is served, mounts it, with a child of this process. */
json_t *staging_mount(const struct staging *staging);
/* NOTSUP: it is still published. UNREACHABLE: it is unmounted, but changes were not sent. */
json_t *staging_unmount(const struct staging *staging);
/* Has an earlier mount of the volume left a journal? The next mount sends its changes. */
bool staging_has_journal(const struct staging *staging);

/* The status of the process that serves this device. UNREACHABLE: there is none, or it hangs. */
json_t *staging_status(const char *home, dev_t device);

#endif
