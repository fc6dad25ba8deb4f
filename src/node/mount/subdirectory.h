/* SPDX-License-Identifier: MIT
 *
 * subdirectory.h: a mount that shows one directory of its volume.
 *
 * The volume is mounted in the home, where no other user can enter. Its directory is bound to the
 * mount point, and the first mount is detached. The kernel and the client thus see the same inodes
 * as in a whole mount, and the mount point never shows the volume's root. Binding needs root.
 */
#ifndef PACTFS_NODE_MOUNT_SUBDIRECTORY_H
#define PACTFS_NODE_MOUNT_SUBDIRECTORY_H

#include "io/fuse/mount.h"
#include "io/uv/env_uv.h"
#include "node/home.h"

#define SUBDIRECTORY_MAX 1024u /* bytes of its path in the volume, with the NUL */

/* Writes the path as "a/b", or "" for the root. USAGE: it has "..", is too long or is not UTF-8. */
enum err subdirectory_parse(const char *text, char out[SUBDIRECTORY_MAX],
                            struct store_error *error);

struct subdirectory {
    /* The caller sets these. They must outlive `done`. */
    const char *volume, *path, *point;
    struct store_error *error;
    void (*done)(struct subdirectory *subdirectory, enum err err);

    char staging[HOME_PATH_MAX + 32]; /* "": none exists */
    struct mount *mount;              /* while it binds; else NULL */
    struct env_wait wait;
    struct fs_attr top;
    int failure; /* an errno */
};

/* Checks the mount point, and points options->dir to a new staging directory in `home`. */
enum err subdirectory_stage(struct subdirectory *subdirectory, const char *home,
                            struct mount_options *options);
/* Binds the directory of `mount`, which was opened with those options. `done` runs once, on the
 * loop; until then the mount must stay open. After an error it is still at the staging
 * directory. */
void subdirectory_bind(struct subdirectory *subdirectory, struct env *env, struct mount *mount);
/* Removes the staging directory, if there is one. Nothing may be mounted on it. */
void subdirectory_clean(struct subdirectory *subdirectory);

#endif
