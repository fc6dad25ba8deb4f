/* SPDX-License-Identifier: MIT
 *
 * take_paths.h: paths of a volume whose contents a machine takes along (node/mount/copy_part.h).
 */
#ifndef PACTFS_CLI_TAKE_PATHS_H
#define PACTFS_CLI_TAKE_PATHS_H

#include "admin/mounts.h"

/* [{"ino": N, "path": from the volume's root, "dir": the inode above it}] of the words, each from
 * the volume's root, or a path of this machine that is in the mount. The caller's; NULL after
 * saying which one is wrong. */
json_t *take_paths_find(const struct mount_entry *mount, const char *const *words);
/* Likewise of what was taken, in `taken`; also by the paths that are in there, whatever has become
 * of them. */
json_t *take_paths_find_taken(const struct mount_entry *mount, const char *const *words,
                              const json_t *taken);
/* Asks the mount's process to take these along, too ("take-part"), or no longer ("drop-part").
 * Consumes `paths`. The answer, or NULL. */
json_t *take_paths_ask(const char *home, const struct mount_entry *mount, const char *request,
                       json_t *paths);
/* "docs, 'my files' and 3 more" of such a list; the root is "all files". Returns buf. */
const char *take_paths_print(const json_t *paths, char *buf, size_t size);

#endif
