/* SPDX-License-Identifier: MIT
 *
 * files.h: files in directories that other users control. Everything is relative to a descriptor,
 * and follows no symbolic link. Descriptors are the caller's, and have O_CLOEXEC. Failures give -1
 * or false, with errno.
 */
#ifndef PACTFS_JOBS_FILES_H
#define PACTFS_JOBS_FILES_H

#include <sys/types.h>

#include "core/jobs/fields.h"

#define TREE_DEPTH_MAX 200 /* each level holds a few descriptors */

int dir_open(int dir, const char *name);
/* Makes it unless it is there, and opens it. */
int dir_make(int dir, const char *name, mode_t mode);
/* Adds the names in it, sorted, as fields with the key "name". */
bool dir_names(int dir, struct fields *names);

/* Only a regular file; it does not block on a FIFO. A new one has mode 0600. */
int file_open(int dir, const char *name, int flags);
/* Sets *fd to -1, which it also accepts. Keeps errno. */
void file_close(int *fd);
bool file_exists(int dir, const char *name);
bool file_write(int fd, const void *data, size_t len);
/* All that is left to read in `from`. */
bool file_copy(int from, int to);
/* A checksum of the file at a path, whose links are followed. 0: it cannot be read. */
uint64_t file_digest(const char *path);
/* EEXIST: the new name is taken. */
bool rename_new(int dir, const char *name, int to_dir, const char *to_name);

/* `out` is empty after a failure. EBADMSG: malformed. */
bool fields_load(int dir, const char *name, struct fields *out);
bool fields_read(int fd, struct fields *out);
bool fields_write(int fd, const struct fields *fields);
/* Creates or overwrites the file, and syncs it. */
bool fields_store(int dir, const char *name, const struct fields *fields);

/* Copies what is in one directory into another: files, directories and links, with their modes and
 * times. It replaces files of the same name, and leaves out sockets and the like. `durable`: with
 * fsync. */
bool tree_copy(int from, int to, bool durable);
/* The same for one entry. Here a link as `name` is followed, since a user has named it. */
bool tree_copy_named(const char *path, int to, const char *name);
/* A name that is missing counts as removed. */
bool tree_remove(int dir, const char *name);

/* Root goes on with this user's access to files, and with the user's groups; user 0 ends that.
 * For other callers it does nothing. Returns the user's primary group. */
gid_t become_user(uid_t user);

#endif
