/* SPDX-License-Identifier: MIT
 *
 * extras.h: leases that go with a reply although its request did not need them (message_prefetch).
 * This file keeps them safe; prefetch.c and time_slices.c choose them.
 */
#ifndef PACTFS_REPLICA_CLIENTS_EXTRAS_H
#define PACTFS_REPLICA_CLIENTS_EXTRAS_H

#include "core/fs/inode.h"
#include "core/replica/clients/call.h"

/* Fill `call` and `session`, and zero the rest. All memory is the call's. */
struct extras {
    struct call *call;
    struct session *session;
    struct ws_found *objects;
    struct ws_range *ranges;
    uint64_t *exclusive;
    uint32_t object_count, range_count, exclusive_count;
    size_t bytes;
};

/* Consecutive buckets of a directory. */
struct buckets {
    struct ws_range range; /* that they cover */
    struct ws_found *found;
    uint32_t count;
};

bool extras_allowed(const struct call *call);
/* True: exclusive leases may be added, too. It may commit a record. */
bool extras_prepare_exclusive(struct extras *extras);
/* Adds the inode, under a lease of at least this strength. NULL: that is not possible now. */
struct grant *extras_add_inode(struct extras *extras, uint64_t ino, bool exclusive);
/* False: the session has no lease on the directory, or the reply is full. */
bool extras_add_names(struct extras *extras, const struct buckets *buckets);
/* Puts them into the call's reply. */
struct message_prefetch *extras_attach(struct extras *extras);

/* The session's lease, recalled or not; or NULL. */
struct grant *extras_grant(const struct clients *c, const struct session *session, uint64_t ino);
/* Does another session's lease rule this one out? */
bool extras_conflict(const struct extras *extras, uint64_t ino, bool exclusive);

/* These read the newest state. False: it cannot be read, or is no directory. */
bool extras_read_directory(struct call *call, uint64_t ino, struct inode *out);
bool extras_read_names(struct call *call, struct tree_position from, uint32_t most,
                       struct buckets *out);

#endif
