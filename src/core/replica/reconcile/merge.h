/* SPDX-License-Identifier: MIT
 *
 * merge.h: two changes of one access control list become one list.
 */
#ifndef PACTFS_REPLICA_APART_MERGE_H
#define PACTFS_REPLICA_APART_MERGE_H

#include "core/fs/inode.h"

/* Lists as in fs/acl.h; empty: there is none, and the mode says it all. */
struct acl_merge {
    struct bytes was, mine, now; /* before my change; after it; as it is now, changed by others */
    uint32_t mode_was, mode;     /* before; now */
    bool access;                 /* the list for access, which the mode repeats */
};

/* What I changed is as in mine, each permission of each entry, and the rest is as it is now. Empty:
 * no list is needed. */
struct bytes acl_merge(struct arena *arena, const struct acl_merge *merge);

#endif
