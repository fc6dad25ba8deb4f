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
    /* Optional, before mirror_begin. */
    uint32_t limit;                                         /* of entries; 0: MIRROR_ENTRIES */
    void (*notify)(struct mirror *mirror, const char *key); /* after a change; "": of any keys */

    struct registry_watch watch;
    struct mirror_entry *entries; /* in the order of keys */
    uint32_t count, room;
    uint64_t changes;  /* grows with each change */
    uint64_t revision; /* the highest that the present watch has told */
    bool restored;     /* it began with saved entries */
    bool filled;       /* the watch has caught up at least once */
    bool current;      /* it has not been lost since */
};

/* `mirror` is zeroed; it and `prefix` live until the process ends. */
void mirror_begin(struct mirror *mirror, struct registry *registry, const char *prefix);
/* Adds a saved key to the mirror `ctx`, before mirror_begin: a callback for local_copy_restore. */
void mirror_restore(void *ctx, const struct registry_item *item);
/* Ends the watch; the entries stay readable. */
void mirror_end(struct mirror *mirror, struct registry *registry);

/* Valid until control returns to the loop. A missing key has revision 0 and the value "". */
const struct mirror_entry *mirror_get(const struct mirror *mirror, const char *key);

#endif
