/* SPDX-License-Identifier: MIT
 *
 * points.h: mount points, as the kernel's table shows them. Nothing here sends a request to a
 * mounted file system, so nothing waits for one that hangs.
 */
#ifndef PACTFS_CSI_POINTS_H
#define PACTFS_CSI_POINTS_H

#include <limits.h>

#include "csi/handle.h"

/* The mount on top. */
struct point {
    enum { POINT_EMPTY, POINT_OURS, POINT_FOREIGN } kind; /* ours: of the handle */
    dev_t device;
    bool read_only, noexec;
    bool sync, dirsync; /* of the file system, so the same for all its mounts */
};

/* Resolves the links in all but the last component of an absolute path. False with errno. */
bool point_resolve(const char *path, char out[PATH_MAX]);
/* The other functions take resolved paths. */
struct point point_look(const char *dir, const struct handle *handle);
/* Calls `is` for each mount point of the device until it returns true. False: it never did. */
bool point_search(dev_t device, bool (*is)(void *ctx, const char *dir), void *ctx);

/* Binds `from` to `to` with the flags of `wanted`, in one step, and only if `from` has its device.
 * 0 or an errno; ESTALE: it has another. */
int point_bind(const char *from, const char *to, const struct point *wanted);
/* Removes one mount, also if it is in use; the file system goes on. 0 or an errno. */
int point_detach(const char *dir);

#endif
