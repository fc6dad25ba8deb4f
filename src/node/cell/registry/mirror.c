/* SPDX-License-Identifier: MIT
 *
 * mirror.c: see mirror.h.
 */
#include "node/cell/registry/mirror.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

/* Sets *at to the key's index, or to where it belongs. */
static bool find(const struct mirror *mirror, const char *key, uint32_t *at)
{
    uint32_t low = 0, high = mirror->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (strcmp(mirror->entries[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *at = low;
    return low < mirror->count && strcmp(mirror->entries[low].key, key) == 0;
}

const struct mirror_entry *mirror_get(const struct mirror *mirror, const char *key)
{
    static const struct mirror_entry missing = {.value = {(const uint8_t *)"", 0}};
    uint32_t at;
    return find(mirror, key, &at) ? &mirror->entries[at] : &missing;
}

static void remove_entry(struct mirror *mirror, uint32_t at)
{
    free(mirror->entries[at].key);
    mirror->count--;
    memmove(&mirror->entries[at], &mirror->entries[at + 1],
            (mirror->count - at) * sizeof *mirror->entries);
}

/* Key and value share one allocation. */
static void insert_entry(struct mirror *mirror, uint32_t at, const struct registry_item *item)
{
    size_t key_size = strlen(item->key) + 1;
    char *key = zalloc(key_size + item->value.len + 1);
    uint8_t *behind = (uint8_t *)key + key_size;
    memcpy(key, item->key, key_size);
    mirror->entries = grow(mirror->entries, mirror->count, &mirror->room, sizeof *mirror->entries);
    memmove(&mirror->entries[at + 1], &mirror->entries[at],
            (mirror->count - at) * sizeof *mirror->entries);
    mirror->entries[at] =
        (struct mirror_entry){key, bytes_copy(&behind, item->value), item->revision, true};
    mirror->count++;
}

static void note_change(struct mirror *mirror, const char *key)
{
    mirror->changes++;
    if (mirror->notify)
        mirror->notify(mirror, key);
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct mirror *mirror = watch->ctx;
    uint32_t at;
    if (find(mirror, item->key, &at))
        remove_entry(mirror, at);
    if (item->value.data && mirror->count < (mirror->limit ? mirror->limit : MIRROR_ENTRIES))
        insert_entry(mirror, at, item);
    if (item->revision > mirror->revision)
        mirror->revision = item->revision;
    note_change(mirror, item->key);
}

void mirror_restore(void *ctx, const struct registry_item *item)
{
    struct mirror *mirror = ctx;
    uint32_t at;
    INVARIANT(!mirror->filled);
    if (find(mirror, item->key, &at))
        return;
    insert_entry(mirror, at, item);
    mirror->entries[at].seen = false;
    mirror->restored = true;
}

static void lost(struct registry_watch *watch)
{
    struct mirror *mirror = watch->ctx;
    mirror->current = false;
    mirror->revision = 0;
    for (uint32_t i = 0; i < mirror->count; i++)
        mirror->entries[i].seen = false;
}

static void caught_up(struct registry_watch *watch)
{
    struct mirror *mirror = watch->ctx;
    for (uint32_t i = mirror->count; i-- > 0;)
        if (!mirror->entries[i].seen)
            remove_entry(mirror, i); /* MI1 */
    mirror->filled = mirror->current = true;
    note_change(mirror, "");
}

void mirror_begin(struct mirror *mirror, struct registry *registry, const char *prefix)
{
    mirror->watch = (struct registry_watch){
        .prefix = prefix, .changed = changed, .lost = lost, .caught_up = caught_up, .ctx = mirror};
    registry->ops->watch(registry, &mirror->watch);
}

void mirror_end(struct mirror *mirror, struct registry *registry)
{
    registry->ops->unwatch(registry, &mirror->watch);
    mirror->current = false;
}
