/* SPDX-License-Identifier: MIT
 *
 * points.h: name spaces, as the commands see them.
 *
 * The kernel's table of mounts says who serves a name space: its source is pactfs@PID. Any user may
 * mount something that says so, too: see space_serves.
 */
#ifndef PACTFS_AUTOMOUNT_POINTS_H
#define PACTFS_AUTOMOUNT_POINTS_H

#include "admin/admin.h"

/* A mount, and the process that serves it, if it is a name space; else 0. */
struct space_point {
    char dir[HOME_PATH_MAX];
    pid_t pid;
    uid_t user; /* who mounted it, as the kernel knows */
};

/* Those at `dir` and below (NULL: all), but for triggers. *out is the caller's, by free. */
size_t space_points_below(const char *dir, struct space_point **out);
/* Is it really a process of ours that serves the mount? It is of the user who mounted: so nobody
 * has root end the process of another. */
bool space_serves(const struct space_point *point);
/* Has the process go on with `program`; with a `home`, only if it shows that. An exit code. */
int space_upgrade(const struct arguments *arguments, const struct space_point *point,
                  const char *program, const char *home);

#endif
