/* SPDX-License-Identifier: MIT */
#include "core/replica/reconcile/ino_set.h"

#include "core/base/assert.h"

static const struct hash_shape whole = {sizeof(uint64_t), sizeof(uint64_t)};

uint64_t ino_set_at(const struct ino_set *set, uint32_t index)
{
    INVARIANT(index < set->table.count);
    return ((const uint64_t *)set->table.entries)[index];
}

bool ino_set_has(const struct ino_set *set, uint64_t ino)
{
    return hash_find(&set->table, whole, &ino) != NULL;
}

void ino_set_add(struct ino_set *set, uint64_t ino)
{
    hash_add(&set->table, whole, &ino, NULL);
}

void ino_set_free(struct ino_set *set)
{
    hash_free(&set->table);
}
