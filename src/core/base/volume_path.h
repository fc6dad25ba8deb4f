/* SPDX-License-Identifier: MIT
 *
 * volume_path.h: the form of a volume's path in its cell's tree, such as home/ann. Every volume
 * name is one.
 */
#ifndef PACTFS_CORE_BASE_VOLUME_PATH_H
#define PACTFS_CORE_BASE_VOLUME_PATH_H

#include <stdbool.h>

/* Bytes, with the NUL. The tree of CELL_VOLUMES_MAX volumes has to fit into one answer. */
#define VOLUME_PATH_MAX 128u
#define VOLUME_PATH_RULE                                                                      \
    "write it like home/ann, with no '/' at either end. Each part has letters, digits, '-', " \
    "'_', '.' and '@', and does not begin with '-', '.' or '@'. The maximum is 127 bytes"

bool volume_path_sound(const char *path);
/* The part of `path` below `outer`; NULL: it does not lie below. */
const char *volume_path_below(const char *path, const char *outer);

#endif
