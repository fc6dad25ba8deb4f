/* SPDX-License-Identifier: MIT
 *
 * patch.c: repairs versions of an object in place, from a part of another replica's export. An
 * adoption would replace all versions, which one record cannot do for a long history.
 *
 * Invariants
 *   PA1  No version appears, goes or changes. Damaged parts are written again with their own
 *        stamps, as the cleaner would move them (move.c, V1).
 *   PA2  A page is taken only if it has the checksum that the index has. A lost page has none, and
 *        needs the same stamp of its version.
 *   PA3  The record also has the deletion or the holes that hide what it writes (move.c, V3).
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/store/ship.h"

struct patch {
    struct store *store;
    struct object_key key;
    struct entry *entries;
    const uint8_t **payloads;
    uint32_t count, room, payload_room;
    struct stamp holes[BLOCK_PAGES]; /* the last that was added for each page */
};

static void add(struct patch *p, struct entry entry, const uint8_t *payload)
{
    p->entries = grow(p->entries, p->count, &p->room, sizeof *p->entries);
    p->payloads = grow(p->payloads, p->count, &p->payload_room, sizeof *p->payloads);
    entry.key = p->key;
    p->payloads[p->count] = payload;
    p->entries[p->count++] = entry;
}

/* All of the version but data pages: the index has that itself. */
static void add_indexed(struct patch *p, const struct version *version)
{
    if (!version->block) {
        struct entry entry = {.action = version->present ? WRITE_PUT : WRITE_DELETE,
                              .value.len = version->value.len,
                              .stamp = version->stamp};
        entry.value.data = arena_copy(&p->store->arena, version->value.data, version->value.len);
        add(p, entry, NULL);
        return;
    }
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const struct page *page = &version->pages[i];
        struct entry hole = {
            .action = WRITE_PUNCH, .first_page = i, .length = 1, .stamp = page->stamp};
        if (page->state != PAGE_HOLE || stamp_compare(page->stamp, p->holes[i]) == 0)
            continue;
        p->holes[i] = page->stamp;
        add(p, hole, NULL);
    }
}

/* Page `n` of the entry, whose bytes begin at `payload`, if `version` needs it. */
static enum err add_page(struct patch *p, const struct version *version, const struct entry *given,
                         uint32_t n, const uint8_t *payload)
{
    uint8_t bytes[PAGE_BYTES];
    const struct page *page = &version->pages[given->first_page + n];
    bool readable = page_read_blocking(p->store, page, bytes);
    if (!page_holds(page) || (readable && !damage_refers(&p->store->damage, version)))
        return OK;
    struct entry entry = {
        .action = WRITE_PAGES, .first_page = given->first_page + n, .stamp = page->stamp};
    if (readable) {
        entry.length = page->len;
        entry.sums = arena_copy(&p->store->arena, &page->sum, sizeof page->sum);
        add(p, entry, arena_copy(&p->store->arena, bytes, page->len));
        return OK;
    }
    if (given->action != WRITE_PAGES)
        return ERR_CORRUPT;
    uint32_t rest = given->length - n * PAGE_BYTES;
    entry.length = rest < PAGE_BYTES ? rest : PAGE_BYTES;
    entry.sums = &given->sums[n];
    if (page->state == PAGE_DATA ? page->sum == *entry.sums && page->len == entry.length
                                 : stamp_compare(version->stamp, given->stamp) == 0) /* PA2 */
        add(p, entry, payload + (size_t)n * PAGE_BYTES);
    return OK;
}

static enum err add_entry(struct patch *p, const struct entry *given, const uint8_t *payload)
{
    struct version version;
    if (!object_key_equal(&given->key, &p->key))
        return ERR_DECODE;
    enum err err = lookup(p->store, &p->key, given->stamp, &version);
    if (err)
        return err == ERR_NOENT ? OK : err;
    if (damage_refers(&p->store->damage, &version))
        add_indexed(p, &version);
    for (uint32_t n = 0; !err && given->action != WRITE_PUNCH && n < entry_pages(given); n++)
        err = add_page(p, &version, given, n, payload);
    return err;
}

static enum err write_patch(struct patch *p)
{
    struct store *store = p->store;
    struct version newest;
    enum err err = lookup(store, &p->key, STAMP_MAX, &newest);
    if (err)
        return err;
    if (newest.block ||
        (!newest.present && stamp_compare(p->entries[p->count - 1].stamp, newest.stamp) != 0))
        add_indexed(p, &newest); /* PA3 */
    struct append append = {.entries = p->entries,
                            .payloads = p->payloads,
                            .count = p->count,
                            .stamp = store->last_stamp,
                            .flags = FRAME_MOVED | FRAME_STAMPED};
    err = log_append(store, &append);
    for (uint32_t i = 0; i < p->count && !err; i++)
        INVARIANT(!p->entries[i].replaces &&
                  stamp_compare(p->entries[i].stamp, newest.stamp) <= 0); /* PA1 */
    err = err ? err : store_apply(store, p->entries, p->count);
    if (!err)
        checkpoint_kick(store);
    return err;
}

enum err store_patch(struct store *store, const struct store_shipped *shipped)
{
    struct shipment s;
    if (store->read_only)
        return ERR_READ_ONLY;
    arena_reset(&store->arena);
    enum err err = shipment_open_lossy(store, shipped, FRAME_ADOPTED, &s);
    if (err || !s.count)
        return err;
    struct patch p = {.store = store, .key = s.entries[0].key};
    size_t at = 0;
    for (uint32_t i = 0; i < s.count && !err; i++) {
        uint32_t len = entry_payload(&s.entries[i]);
        err = add_entry(&p, &s.entries[i], len ? shipped->payload.data + at : NULL);
        at += len;
    }
    if (!err && p.count)
        err = write_patch(&p);
    free(p.entries);
    free(p.payloads);
    return err;
}
