/* SPDX-License-Identifier: MIT
 *
 * hash_table.h: a hash table with open addressing and linear probing (Knuth, vol. 3, 6.4).
 *
 * The entries are an array in the order of insertion, so iteration is deterministic and an entry's
 * index can serve as its number. An entry begins with its key. A zeroed table is empty. Running out
 * of memory ends the process, as in arena.h.
 *
 * Invariants
 *   HT1  Each entry has exactly one slot, which holds its index + 1. All other slots hold 0.
 *   HT2  No slot is free between the one that a key hashes to and the one that holds it.
 *   HT3  There are 2 * room slots, a power of two, so at least half of them are free.
 */
#ifndef PACTFS_BASE_HASH_TABLE_H
#define PACTFS_BASE_HASH_TABLE_H

#include "core/base/bytes.h"

struct hash_table {
    void *entries; /* `count` of them; adding or removing one may move the others */
    uint32_t *slots;
    uint32_t count, room;
};

/* Every call on one table gets the same shape. A key is a multiple of 4 bytes without padding, or
 * HASH_TEXT: a struct bytes, whose contents are compared and must outlive the entry. */
struct hash_shape {
    uint32_t key_size, entry_size;
};
#define HASH_TEXT 0u

/* The entry with this key, or NULL. */
void *hash_find(const struct hash_table *table, struct hash_shape shape, const void *key);
/* The entry with this key. A new one is the last, and zero behind its key; `fresh` (may be NULL)
 * says whether it is new. */
void *hash_add(struct hash_table *table, struct hash_shape shape, const void *key, bool *fresh);
/* Removes the entry with this key, which must exist. The last entry takes its index. */
void hash_remove(struct hash_table *table, struct hash_shape shape, const void *key);
/* The memory that the table holds, in bytes. */
size_t hash_memory(const struct hash_table *table, struct hash_shape shape);
/* Leaves the table empty and usable. */
void hash_free(struct hash_table *table);

#endif
