/* SPDX-License-Identifier: MIT
 *
 * peek.h: half of a lookup from the session's cache, for a layer that has the other half in a cache
 * of its own (J10 of routing/jury.h). The rules of leases.c apply. False: it is not known.
 */
#ifndef PACTFS_CLIENT_CACHE_PEEK_H
#define PACTFS_CLIENT_CACHE_PEEK_H

#include "core/fs/fs.h"

struct remote;

/* `*ino` 0: there is no such name. */
bool remote_cached_name(struct remote *remote, const struct fs_op *lookup, uint64_t *ino);
bool remote_cached_attr(struct remote *remote, uint64_t ino, struct fs_attr *attr);

#endif
