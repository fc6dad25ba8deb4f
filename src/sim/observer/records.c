/* SPDX-License-Identifier: MIT
 *
 * records.c: see records.h. A record has a higher number than its predecessor.
 */
#include "sim/observer/records.h"

#include "core/base/assert.h"

struct entry {
    uint64_t key[2];
    uint32_t parent;
    uint32_t run_from; /* it holds all records with numbers from this one up to its own */
};

static const struct hash_shape shape = {sizeof(uint64_t[2]), sizeof(struct entry)};

static const struct entry *entry_of(const struct record_tree *tree, uint32_t record)
{
    INVARIANT(record != RECORD_UNKNOWN && record <= tree->table.count);
    return (const struct entry *)tree->table.entries + record - 1;
}

uint32_t record_tree_add(struct record_tree *tree, struct stamp stamp, uint32_t parent)
{
    const uint64_t key[2] = {stamp.time, stamp.node};
    const uint32_t number = tree->table.count + 1;
    bool fresh;
    struct entry *entry = hash_add(&tree->table, shape, key, &fresh);
    INVARIANT(fresh && parent < number);
    entry->parent = parent;
    entry->run_from = parent && parent + 1 == number ? entry_of(tree, parent)->run_from : number;
    return number;
}

uint32_t record_tree_find(const struct record_tree *tree, struct stamp stamp)
{
    const uint64_t key[2] = {stamp.time, stamp.node};
    const struct entry *entry = hash_find(&tree->table, shape, key);
    return entry ? (uint32_t)(entry - (const struct entry *)tree->table.entries) + 1
                 : RECORD_UNKNOWN;
}

bool record_tree_holds(const struct record_tree *tree, uint32_t last, uint32_t record)
{
    while (record != RECORD_UNKNOWN && last >= record) {
        const uint32_t from = entry_of(tree, last)->run_from;
        if (from <= record)
            return true;
        last = entry_of(tree, from)->parent;
    }
    return false;
}

void record_tree_free(struct record_tree *tree)
{
    hash_free(&tree->table);
}
