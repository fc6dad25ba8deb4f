/* SPDX-License-Identifier: MIT
 *
 * keys.h: registry keys with their values, in the order of keys. A zeroed set is empty. Pointers
 * into it are valid until it changes.
 */
#ifndef PACTFS_CORE_CELL_KEYS_H
#define PACTFS_CORE_CELL_KEYS_H

#include "core/registry/registry.h"

struct key_entry {
    char *key;
    struct bytes value; /* followed by a NUL */
    uint64_t revision;
    bool listed; /* put since keys_unlist */
};

struct keys {
    struct key_entry *entries;
    uint32_t count, room;
};

struct key_range {
    const struct key_entry *entries;
    uint32_t count;
};

/* Copies the item, or removes its key if it is a deletion. */
void keys_apply(struct keys *keys, const struct registry_item *item);
/* A missing key has revision 0 and the value "". */
const struct key_entry *keys_get(const struct keys *keys, const char *key);
struct key_range keys_with_prefix(const struct keys *keys, const char *prefix);

/* A new listing begins, and ends: keys that it has not put are removed. */
void keys_unlist(struct keys *keys);
void keys_sweep(struct keys *keys);
void keys_free(struct keys *keys);

static inline bool key_begins(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0;
}

static inline struct registry_item key_item(const struct key_entry *entry)
{
    return (struct registry_item){entry->key, entry->value, entry->revision};
}

#endif
