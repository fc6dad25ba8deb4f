/* SPDX-License-Identifier: MIT
 *
 * caches.h: the disk caches of a home (io/cache/disk.h), for the commands that report them.
 *
 *     {"volume": NAME, "uuid", "path", "limit_bytes", "used_bytes",
 *      "unpublished": [{"id", "name": the file's last component, "inode", "time": Unix time,
 *                       "size": of the file, "changed_bytes",
 *                       "saved": "file", "changes" (they need the base version) or "nothing"}],
 *      "error": why it cannot be read; then only "uuid" and "path" are there}
 */
#ifndef PACTFS_ADMIN_CACHES_H
#define PACTFS_ADMIN_CACHES_H

#include "admin/admin.h"

/* Of all volumes that have one. The caller's. */
json_t *caches_list(const char *home);
/* For `status`: a line for each of the list, and a warning of unpublished changes. */
void caches_print(const json_t *caches);
/* Warns on stderr if the volume has unpublished changes in this home. */
void caches_warn(const char *home, const char *volume);

/* The cache's size reaches the mount's process as the last option of mount(8): "ro,cache=50G". The
 * size "0" means no cache. Both give false after saying what is wrong with the size. */
#define CACHES_OPTIONS_MAX 128u
/* `size` NULL: adds nothing. */
bool caches_add_option(char options[CACHES_OPTIONS_MAX], const char *size);
/* Removes it from `options`. *bytes is UINT64_MAX if there is none. */
bool caches_take_option(char options[CACHES_OPTIONS_MAX], uint64_t *bytes);

#endif
