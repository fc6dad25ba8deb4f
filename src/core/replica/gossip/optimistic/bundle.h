/* SPDX-License-Identifier: MIT
 *
 * bundle.h: a transaction as an update: the changes that it has made, in their order, and what it
 * is judged by. In its place a single operation has one change (replica/reconcile/log.h).
 */
#ifndef PACTFS_REPLICA_OPTIMIST_BUNDLE_H
#define PACTFS_REPLICA_OPTIMIST_BUNDLE_H

#include "core/replica/gossip/optimistic/judge.h"
#include "core/replica/gossip/update.h"
#include "core/replica/reconcile/log.h"

struct bundle {
    struct stamp when;
    uint32_t read_count, undone_count, count;
    const uint64_t *reads;      /* names, as in struct deed */
    const struct stamp *undone; /* likewise */
    const struct bytes *changes;
};

bool bundle_is(struct bytes change);
struct bytes bundle_encode(const struct bundle *bundle, struct arena *arena);
/* DECODE; also when one of the changes is none. */
enum err bundle_decode(struct bytes bytes, struct arena *arena, struct bundle *out);

/* --- names of what is read and written --- */

/* A file or directory with its attributes and contents; a name in a directory; the list of all its
 * names. */
uint64_t name_of_inode(uint64_t ino);
uint64_t name_of_entry(uint64_t dir, uint64_t hash);
uint64_t name_of_list(uint64_t dir);

/* What the update is judged by: one piece of memory, the caller's by free. NULL: it is none. */
struct deed *deed_of(const struct update *update, const struct fs_volume *volume);
/* As it was, from the update without its changes, and what these write. */
struct deed *deed_with(const struct update *update, const uint64_t *writes, uint32_t count);

#endif
