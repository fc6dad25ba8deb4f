/* SPDX-License-Identifier: MIT
 *
 * mirror.h: a node's copy of all registry keys with one prefix, kept current by a watch.
 *
 * Invariant
 *   MI1  The copy keeps its entries while the registry is unreachable. A key disappears when it is
 *        deleted, or when a restarted watch has caught up without it.
 */
#ifndef PACTFS_NODE_CELL_MIRROR_H
#define PACTFS_NODE_CELL_MIRROR_H

#include "core/registry/registry.h"

#define MIRROR_ENTRIES 16384u

struct mirror_entry {
    char *key;
    struct bytes value; /* followed by a NUL */
    uint64_t revision;
    bool seen;
};

struct mirror {
    struct registry_watch watch;
    struct mirror_entry *entries; /* in the order of keys */
    uint32_t count, room;
    uint64_t changes; /* grows with each change */
    bool filled;      /* the watch has caught up at least once */
    bool current;     /* it has not been lost since */
};

/* `mirror` is zeroed; it and `prefix` live until the process ends. */
void mirror_begin(struct mirror *mirror, struct registry *registry, const char *prefix);
/* Ends the watch; the entries stay readable. */
void mirror_end(struct mirror *mirror, struct registry *registry);

/* Valid until control returns to the loop. A missing key has revision 0 and the value "". */
const struct mirror_entry *mirror_get(const struct mirror *mirror, const char *key);

#endif
