/* SPDX-License-Identifier: MIT
 *
 * intern.c: equal things get equal numbers.
 */
#include "check/search/intern.h"

static const struct hash_shape whole = {sizeof(struct intern_thing), sizeof(struct intern_thing)};

uint32_t intern(struct intern *table, uint64_t a, uint64_t b, bool *fresh)
{
    const struct intern_thing *thing =
        hash_add(&table->table, whole, &(struct intern_thing){a, b}, fresh);
    return (uint32_t)(thing - intern_thing(table, 0));
}

uint32_t intern_find(const struct intern *table, uint64_t a, uint64_t b)
{
    const struct intern_thing *thing =
        hash_find(&table->table, whole, &(struct intern_thing){a, b});
    return thing ? (uint32_t)(thing - intern_thing(table, 0)) : INTERN_NONE;
}

void intern_free(struct intern *table)
{
    hash_free(&table->table);
}

size_t intern_bytes(const struct intern *table)
{
    return hash_memory(&table->table, whole);
}
