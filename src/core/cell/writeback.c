/* SPDX-License-Identifier: MIT
 *
 * writeback.c: see writeback.h.
 */
#include "core/cell/writeback.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/edit.h"

#define ENTRY_BYTES 16u
#define ENTRIES_MAX 4096u /* in the mark; its list then begins anew */
#define NO_COPY     UINT64_MAX

/* One change of the registry, while it is put together. */
struct round {
    struct edit *edit;
    const struct catalog *catalog;
    const struct saved_registry *saved;
    const struct key_entry *mark;
    size_t bytes;
    bool overflows;
};

/* WB1 */
static bool knows_more(const struct plane *plane)
{
    uint64_t revision = plane->writeback.saved.revision;
    struct rescue_mark mark = rescue_mark_decode(catalog_key(&plane->catalog, RESCUE_KEY)->value);
    INVARIANT(plane->writeback.busy && plane->catalog.known);
    return revision < mark.base && revision > mark.known;
}

/* --- the mark's list --- */

static struct bytes list_of(const struct key_entry *mark)
{
    INVARIANT(mark->value.len >= RESCUE_MARK_BYTES); /* knows_more has decoded it */
    size_t entries = (mark->value.len - RESCUE_MARK_BYTES) / ENTRY_BYTES;
    return (struct bytes){mark->value.data + RESCUE_MARK_BYTES,
                          entries < ENTRIES_MAX ? entries * ENTRY_BYTES : 0};
}

/* The revision of the copy that the key is from. 0: it is the rescue's own, or is missing. */
static uint64_t origin_of(const struct round *round, const char *key)
{
    uint64_t revision = catalog_key(round->catalog, key)->revision;
    struct bytes list = list_of(round->mark);
    struct cursor c = cursor_over(list.data, list.len);
    uint64_t copy = 0;
    for (size_t at = 0; at <= list.len; at += ENTRY_BYTES) {
        uint64_t written = at < list.len ? get_u64(&c) : round->mark->revision;
        if (revision <= written)
            return at == 0 || revision == written || MUTANT(writeback_overwrites) ? copy : NO_COPY;
        copy = get_u64(&c);
    }
    return NO_COPY;
}

static void put_mark(const struct round *round)
{
    struct rescue_mark mark = rescue_mark_decode(round->mark->value);
    struct bytes list = list_of(round->mark);
    size_t len = RESCUE_MARK_BYTES + list.len + ENTRY_BYTES;
    uint8_t *value = arena_alloc(&round->edit->arena, len);
    struct cursor c = cursor_over(value + len - ENTRY_BYTES, ENTRY_BYTES);
    INVARIANT(mark.known < round->saved->revision); /* WB1 */
    if (!round->overflows)
        mark.known = round->saved->revision;
    memcpy(value, rescue_mark_encode(mark, &round->edit->arena).data, RESCUE_MARK_BYTES);
    memcpy(value + RESCUE_MARK_BYTES, list.data, list.len);
    put_u64(&c, round->mark->revision);
    put_u64(&c, round->saved->revision);
    edit_put(round->edit, RESCUE_KEY, (struct bytes){value, len});
}

/* --- the changes --- */

/* `also` is another key on which the write rests, or "". */
static void add(struct round *round, const char *key, struct bytes value, const char *also)
{
    uint64_t origin = origin_of(round, key);
    INVARIANT(!round->overflows);
    if (origin >= round->saved->revision || (origin && MUTANT(writeback_older_wins)))
        return; /* WB1, WB2 */
    round->overflows = round->edit->condition_count + 2 > REGISTRY_CHANGES_MAX ||
                       round->bytes > REGISTRY_CHANGE_MAX / 2;
    if (round->overflows)
        return;
    if (also[0])
        edit_read(round->edit, also);
    edit_read(round->edit, key);
    edit_put(round->edit, key, value);
    round->bytes += value.len;
}

static bool holds(const struct key_entry *entry, struct bytes value)
{
    return entry->value.len == value.len && memcmp(entry->value.data, value.data, value.len) == 0;
}

static void restore_if_lost(struct round *round, const struct registry_item *item)
{
    const struct key_entry *now = catalog_key(round->catalog, item->key);
    bool owned = key_begins(item->key, "view/") || key_begins(item->key, "node/"); /* WB3 */
    char name[REGISTRY_KEY_MAX + 1] = "";
    struct record_volume record;
    if (item->revision <= rescue_mark_decode(round->mark->value).known ||
        strcmp(item->key, RESCUE_KEY) == 0 || (now->revision && (owned || holds(now, item->value))))
        return;
    /* If a new volume has taken the name, the replicas register the old one under another. */
    if (key_begins(item->key, "volume/") &&
        record_decode_volume(item->value, &round->edit->arena, &record) == OK &&
        origin_of(round, record_key_text(name, "name", record.name)) == NO_COPY &&
        !holds(catalog_key(round->catalog, name), bytes_from(item->key + strlen("volume/"))))
        return;
    add(round, item->key, item->value, name);
}

/* The name of a volume whose deletion or renaming is put back. */
static void delete_if_freed(struct round *round, const struct key_entry *name)
{
    char key[REGISTRY_KEY_MAX + 1];
    uint8_t uuid[16];
    if (saved_registry_get(round->saved, name->key) ||
        !record_uuid((const char *)name->value.data, uuid))
        return;
    if (saved_registry_get(round->saved, record_key_uuid(key, "volume", uuid)) &&
        origin_of(round, key) <= round->saved->revision)
        add(round, name->key, (struct bytes){NULL, 0}, key);
}

static enum err make(struct edit *edit)
{
    const struct plane *plane = edit->plane;
    if (!plane->catalog.known || !knows_more(plane))
        return OK;
    struct round round = {edit, &plane->catalog, &plane->writeback.saved,
                          .mark = edit_read(edit, RESCUE_KEY)};
    struct key_range names = catalog_keys(round.catalog, "name/");
    for (uint32_t i = 0; i < names.count && !round.overflows; i++)
        delete_if_freed(&round, &names.entries[i]);
    for (size_t i = 0; i < round.saved->count && !round.overflows; i++)
        restore_if_lost(&round, &round.saved->items[i]);
    INVARIANT(edit->write_count > 0 || !round.overflows); /* each round makes progress */
    put_mark(&round);
    return OK;
}

/* --- rounds, until the registry lacks nothing --- */

static void done(struct edit *edit, enum err err)
{
    struct plane *plane = edit->plane;
    INVARIANT(plane->writeback.editing);
    plane->writeback.editing = false;
    if (err == OK && edit->write_count > 1)
        plane_log(plane, PLANE_INFO, "putting back %u changes that the rescued registry lacks",
                  edit->write_count - 1);
    free(edit);
    if (err == OK)
        writeback_tick(plane);
}

void writeback_tick(struct plane *plane)
{
    struct writeback *w = &plane->writeback;
    if (!w->busy || w->editing || !plane->catalog.known)
        return;
    if (!knows_more(plane)) {
        writeback_end(plane);
    } else if (!catalog_lags(&plane->catalog)) {
        w->editing = true;
        edit_begin(edit_new(sizeof(struct edit), plane, make, done));
    }
}

/* The saved copy is replaced in a later turn of the loop, so it is read now. */
static void rescue_seen(struct registry_watch *watch, const struct registry_item *item)
{
    struct plane *plane = watch->ctx;
    struct writeback *w = &plane->writeback;
    if (!item->value.data)
        return;
    if (!w->busy) {
        arena_init(&w->arena);
        w->load(plane, &w->arena, &w->saved);
    }
    w->rescued = w->busy = true;
    w->base = rescue_mark_decode(item->value).base;
    writeback_tick(plane);
}

void writeback_begin(struct plane *plane, writeback_loader *load)
{
    INVARIANT(!plane->writeback.load);
    plane->writeback.load = load;
    catalog_listen(
        &plane->catalog,
        (struct registry_watch){.prefix = RESCUE_KEY, .changed = rescue_seen, .ctx = plane});
}

void writeback_end(struct plane *plane)
{
    INVARIANT(!plane->writeback.editing || plane->stopping);
    if (plane->writeback.busy)
        arena_free(&plane->writeback.arena);
    plane->writeback.busy = false;
}
