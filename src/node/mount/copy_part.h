/* SPDX-License-Identifier: MIT
 *
 * copy_part.h: files and directories of which a machine takes the contents along, when it does not
 * take those of the whole volume. They are known by their inodes, so they may be renamed; and by
 * their names, as programs save a file by putting another one in its place.
 *
 *     HOME/taken/UUID/known    "paths": [{"ino": N, "path": as it was called then,
 *                                         "dir": the inode of the directory that had the name}]
 */
#ifndef PACTFS_NODE_MOUNT_COPY_PART_H
#define PACTFS_NODE_MOUNT_COPY_PART_H

#include "core/replica/offline/follower.h"
#include "node/mount/copy_home.h"

struct control_peer;
struct copy_host;
struct mounting;
struct request;

/* Is this such a list? */
bool copy_part_sound(const json_t *paths);
/* roots NULL: nothing says so, and all is there. As long as `known` is; then copy_part_free. */
struct follower_part copy_part_of(const json_t *known);
void copy_part_free(struct follower_part *part);

/* The copy is open: these are kept from now on, too; or no longer. NULL: all of the volume. */
void copy_part_add(struct mounting *mounting, struct control_peer *peer, const json_t *paths);
void copy_part_drop(struct mounting *mounting, struct control_peer *peer, const json_t *paths);

/* The attribute user.pactfs.contents says of a file whether its contents are "here" or "elsewhere".
 * False: something else is asked. */
bool copy_part_tells(const struct copy_host *host, struct request *request);

#endif
