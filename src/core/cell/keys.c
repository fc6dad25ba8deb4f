/* SPDX-License-Identifier: MIT
 *
 * keys.c: see keys.h.
 */
#include "core/cell/keys.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

/* The index of the first key that is not less than this one. */
static uint32_t lower_bound(const struct keys *keys, const char *key)
{
    uint32_t low = 0, high = keys->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(keys->entries[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_at(const struct keys *keys, uint32_t at, const char *key)
{
    return at < keys->count && strcmp(keys->entries[at].key, key) == 0;
}

const struct key_entry *keys_get(const struct keys *keys, const char *key)
{
    static const struct key_entry missing = {.value = {(const uint8_t *)"", 0}};
    uint32_t at = lower_bound(keys, key);
    return is_at(keys, at, key) ? &keys->entries[at] : &missing;
}

struct key_range keys_with_prefix(const struct keys *keys, const char *prefix)
{
    uint32_t first = lower_bound(keys, prefix), end = first;
    while (end < keys->count && key_begins(keys->entries[end].key, prefix))
        end++;
    return (struct key_range){end > first ? &keys->entries[first] : NULL, end - first};
}

/* Key and value share one allocation. */
static struct key_entry entry_of(const struct registry_item *item)
{
    size_t key_size = strlen(item->key) + 1;
    char *key = zalloc(key_size + item->value.len + 1);
    uint8_t *behind = (uint8_t *)key + key_size;
    INVARIANT(item->value.data != NULL);
    memcpy(key, item->key, key_size);
    return (struct key_entry){key, bytes_copy(&behind, item->value), item->revision, true};
}

static void remove_at(struct keys *keys, uint32_t at)
{
    INVARIANT(at < keys->count);
    free(keys->entries[at].key);
    keys->count--;
    memmove(&keys->entries[at], &keys->entries[at + 1], (keys->count - at) * sizeof *keys->entries);
}

static void insert_at(struct keys *keys, uint32_t at, struct key_entry entry)
{
    INVARIANT(at == 0 || strcmp(keys->entries[at - 1].key, entry.key) < 0);
    keys->entries = grow(keys->entries, keys->count, &keys->room, sizeof *keys->entries);
    memmove(&keys->entries[at + 1], &keys->entries[at], (keys->count - at) * sizeof *keys->entries);
    keys->entries[at] = entry;
    keys->count++;
}

void keys_apply(struct keys *keys, const struct registry_item *item)
{
    uint32_t at = lower_bound(keys, item->key);
    bool exists = is_at(keys, at, item->key);
    if (exists && item->value.data) {
        char *old = keys->entries[at].key;
        keys->entries[at] = entry_of(item);
        free(old);
    } else if (exists) {
        remove_at(keys, at);
    } else if (item->value.data) {
        insert_at(keys, at, entry_of(item));
    }
}

void keys_unlist(struct keys *keys)
{
    for (uint32_t i = 0; i < keys->count; i++)
        keys->entries[i].listed = false;
}

void keys_sweep(struct keys *keys)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < keys->count; i++) {
        if (keys->entries[i].listed)
            keys->entries[kept++] = keys->entries[i];
        else
            free(keys->entries[i].key);
    }
    keys->count = kept;
}

void keys_free(struct keys *keys)
{
    keys_unlist(keys);
    keys_sweep(keys);
    INVARIANT(keys->count == 0);
    free(keys->entries);
    *keys = (struct keys){0};
}
