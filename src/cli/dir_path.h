/* SPDX-License-Identifier: MIT
 *
 * dir_path.h: where a directory of a volume is, by its inode number: now, or in an earlier state.
 */
#ifndef PACTFS_CLI_DIR_PATH_H
#define PACTFS_CLI_DIR_PATH_H

#include "cli/inode_paths.h"
#include "node/client/errand.h"

struct dir_paths {
    struct errand *errand;
    uint64_t txn; /* names the state, as in fs_op; 0: as it is now */
    struct inode_paths known;
    bool knows_grants; /* `known` has the directories that are granted to this machine */
};

/* The state at `time` of a stamp, or of the snapshot that it names (as of moment_begin_state). */
enum err dir_paths_begin(struct dir_paths *paths, uint64_t time, bool snapshot);
/* Finds the directory "a/b", and notes the paths on the way. */
enum err dir_paths_walk(struct dir_paths *paths, const char *path, uint64_t *ino);
/* From the volume's root: "", "/a". NULL: it was not there, or this user cannot find it. */
const char *dir_path(struct dir_paths *paths, uint64_t ino);
/* Of `name` in the directory with the path `above`; NULL: nobody can say where that is. The
 * caller's. */
char *path_below(const char *above, const char *name);

#endif
