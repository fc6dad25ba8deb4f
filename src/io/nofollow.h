/* SPDX-License-Identifier: MIT
 *
 * nofollow.h: opening paths in which other users can place symbolic links. Every component is
 * opened relative to the one before it, so a link that appears meanwhile is not followed either.
 *
 * A link is *foreign* when the caller is root and the link belongs neither to root nor to the user
 * who called sudo. For other callers no link is foreign: they gain no rights by following one.
 *
 * Descriptors are the caller's and have O_CLOEXEC. Failures return -1 or NULL with errno.
 */
#ifndef PACTFS_IO_NOFOLLOW_H
#define PACTFS_IO_NOFOLLOW_H

#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

bool link_is_foreign(uid_t owner);

/* open(2) for a path that a user has named. ELOOP: it leads through a foreign link. */
int open_named(const char *path, int flags, mode_t mode);
/* The same as fopen(path, "w"). */
FILE *create_named(const char *path);
/* Opens the directory above `path` likewise, with O_PATH. `name` gets the last component. */
int open_named_parent(const char *path, char name[256]);
/* Opens a directory likewise for reading, and creates it with mode 0700 if it is missing. */
int open_named_directory(const char *path, bool *created);

/* Opens `path`, relative to `dir`, with O_PATH and follows no link at all. ENOTDIR: a component
 * before the last is a link. If the last is one, the descriptor is that of the link. */
int open_without_links(int dir, const char *path);

/* Creates `name` in `dir` for reading and writing. Whatever had that name is unlinked first, so no
 * existing file is written through a symbolic or hard link. */
int create_anew(int dir, const char *name, mode_t mode);

/* strerror(3), but for ELOOP it explains the refusal. Static. */
const char *open_error(int number);

#endif
