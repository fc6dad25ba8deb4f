/* SPDX-License-Identifier: MIT
 *
 * adopt.c: objects become what another replica exported.
 *
 * An adopted record stands in the log beside the commits. It replaces its objects whole, whatever
 * stamps they had: apply.c (A5) says how that stays so when the log is read again.
 */
#include "core/store/elsewhere.h"
#include "core/store/recent.h"
#include "core/store/ship.h"
#include "core/store/versions.h"

#define ABSENT_MOST 1024u /* objects deleted by one record */
#define PART_FLAGS  (FRAME_MOVED | FRAME_STAMPED | FRAME_CONTINUES)

static bool is_run(const struct entry *entry)
{
    return entry->action == WRITE_PAGES || entry->action == WRITE_PUNCH ||
           entry->action == WRITE_ELSEWHERE;
}

/* May the entry stand behind another of the same object? */
static bool goes_on(const struct entry *last, const struct entry *entry)
{
    int order = stamp_compare(entry->stamp, last->stamp);
    if (!object_key_equal(&last->key, &entry->key))
        return false;
    if (order != 0)
        return order > 0 && !(last->replaces && last->action == WRITE_DELETE);
    return is_run(last) && is_run(entry) &&
           last->first_page + entry_pages(last) <= entry->first_page;
}

/* As export.c makes them: each object once; its versions in order, the first one whole; of a block,
 * each as runs of pages, in order. */
static bool well_formed(const struct shipment *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        const struct entry *entry = &s->entries[i], *last = i ? entry - 1 : NULL;
        bool first = entry->replaces;
        bool stamped =
            stamp_compare(entry->stamp, STAMP_ZERO) > 0 && entry->stamp.time != UINT64_MAX;
        if (first ? entry->action == WRITE_PUNCH || (entry->action != WRITE_DELETE && !stamped)
                  : !stamped || (last && !goes_on(last, entry)))
            return false;
    }
    return true;
}

static enum err can_write(const struct store *store)
{
    INVARIANT(!store->closing);
    return store->read_only ? ERR_READ_ONLY : OK;
}

/* Appends and applies; the record says which commit was the last. */
static enum err put_record(struct store *store, struct append *append, uint32_t flags)
{
    append->flags = flags;
    append->stamp = store->last_stamp;
    enum err err = log_append(store, append);
    err = err ? err : store_apply(store, append->entries, append->count);
    if (err)
        return err;
    store->last_commit_ns = store->env->ops->mono_ns(store->env);
    checkpoint_kick(store);
    cleaner_kick(store);
    return OK;
}

/* The entry is of one lost page; it becomes one with the bytes that this store has there. */
static const uint8_t *take_own_page(struct store *store, struct entry *entry)
{
    struct version version;
    uint8_t *bytes = arena_alloc(&store->arena, PAGE_BYTES);
    if (entry->length != 1 || lookup(store, &entry->key, entry->stamp, &version) != OK ||
        stamp_compare(version.stamp, entry->stamp) != 0)
        return NULL;
    const struct page *page = &version.pages[entry->first_page];
    entry->action = WRITE_PAGES;
    entry->length = page->len;
    entry->sums = arena_copy(&store->arena, &page->sum, sizeof page->sum);
    return page_read_blocking(store, page, bytes) ? bytes : NULL;
}

static enum err open_merged(struct store *store, const struct store_shipped *shipped,
                            uint32_t flags, struct shipment *s)
{
    enum err err = shipment_open_lossy(store, shipped, flags, s);
    const uint8_t **payloads = ARENA_ARRAY(&store->arena, const uint8_t *, s->count + 1);
    size_t at = 0;
    for (uint32_t i = 0; i < s->count && !err && !store_is_hoard(store); i++) {
        struct entry *entry = &s->entries[i];
        payloads[i] = entry->action == WRITE_PAGES ? shipped->payload.data + at : NULL;
        at += entry_payload(entry);
        if (entry->action != WRITE_ELSEWHERE)
            continue;
        payloads[i] = take_own_page(store, entry);
        s->payloads = payloads;
        err = payloads[i] ? OK : ERR_CORRUPT;
    }
    return err;
}

typedef enum err shipment_opener(struct store *store, const struct store_shipped *shipped,
                                 uint32_t flags, struct shipment *out);

static enum err put_shipment(struct store *store, const struct store_shipped *shipped,
                             struct shipment *s, uint32_t flags)
{
    if (!well_formed(s))
        return ERR_DECODE;
    if (!s->count)
        return OK;
    for (uint32_t i = 0; i < s->count && !store_is_hoard(store); i++)
        store->counters.unrepaired += s->entries[i].action == WRITE_ELSEWHERE;
    shipment_thin(store, shipped, s);
    struct append append = shipment_append(shipped, s);
    return put_record(store, &append, flags);
}

static enum err adopt(struct store *store, const struct store_shipped *shipped,
                      shipment_opener *opener)
{
    struct shipment s;
    enum err err = can_write(store);
    arena_reset(&store->arena);
    err = err ? err : opener(store, shipped, FRAME_ADOPTED, &s);
    return err ? err : put_shipment(store, shipped, &s, FRAME_ADOPTED);
}

enum err store_adopt(struct store *store, const struct store_shipped *shipped)
{
    return adopt(store, shipped, shipment_open);
}

enum err store_adopt_lost(struct store *store, const struct store_shipped *shipped)
{
    return adopt(store, shipped, shipment_open_lossy);
}

enum err store_adopt_merged(struct store *store, const struct store_shipped *shipped)
{
    return adopt(store, shipped, open_merged);
}

enum err store_adopt_part(struct store *store, const struct store_shipped *shipped,
                          struct stamp after)
{
    struct shipment s;
    struct version newest;
    enum err err = can_write(store);
    arena_reset(&store->arena);
    err = err ? err : shipment_open_lossy(store, shipped, FRAME_ADOPTED, &s);
    if (err || !s.count)
        return err;
    if (stamp_compare(s.entries[0].stamp, after) <= 0)
        return ERR_DECODE;
    if (store->base.state != BASE_ADOPTING ||
        lookup(store, &s.entries[0].key, STAMP_MAX, &newest) != OK ||
        stamp_compare(newest.stamp, after) != 0)
        return ERR_STALE;
    for (uint32_t i = 0; i < s.count; i++) { /* as a replay decodes them */
        s.entries[i].replaces = false;
        s.entries[i].follows = !MUTANT(part_forgets_versions);
    }
    snapshots_want_checkpoint(store);
    return put_shipment(store, shipped, &s, PART_FLAGS);
}

bool store_keeps_older(struct store *store, const struct object_key *key)
{
    struct version version, older;
    bool pinned = false;
    if (!store->pins || !store->old_versions || lookup(store, key, STAMP_MAX, &version) != OK)
        return false;
    for (const struct store_pin *pin = store->pins; pin && !pinned; pin = pin->next)
        pinned = stamp_compare(pin->at, version.stamp) < 0;
    return pinned && lookup_older(store, key, version.stamp, &older) == OK;
}

enum err store_adopt_absent(struct store *store, const struct object_key *keys, uint32_t count)
{
    enum err err = can_write(store);
    for (uint32_t i = 0; i < count && !err; i++)
        if (!object_kind_is_shared(keys[i].kind))
            err = ERR_DECODE;
    for (uint32_t done = 0; done < count && !err;) {
        arena_reset(&store->arena);
        struct append append = {.entries = ARENA_ARRAY(&store->arena, struct entry, ABSENT_MOST),
                                .claim = CLAIM_FREES};
        for (; done < count && append.count < ABSENT_MOST; done++)
            if (!done || !object_key_equal(&keys[done], &keys[done - 1]))
                append.entries[append.count++] =
                    (struct entry){.action = WRITE_DELETE, .key = keys[done], .replaces = true};
        if (append.count)
            err = put_record(store, &append, FRAME_ADOPTED);
    }
    return err;
}

enum err store_adopt_end(struct store *store, struct stamp at)
{
    return store_adopt_end_kept(store, at, 0);
}

enum err store_adopt_end_kept(struct store *store, struct stamp at, uint64_t kept_from)
{
    struct append append = {.stamp = at,
                            .flags = FRAME_REBASE,
                            .kept_from = kept_from_both(kept_from, store->expired.time + 1),
                            .claim = CLAIM_FREES};
    enum err err = can_write(store);
    arena_reset(&store->arena);
    err = err ? err : log_append(store, &append);
    if (err)
        return err;
    store->last_stamp = at;
    store->adoptions++;
    store_regain(store, append.kept_from);
    INVARIANT(stamp_compare(store->kept_from, at) <= 0);
    recent_forget(store);
    checkpoint_kick(store);
    cleaner_kick(store);
    return OK;
}

struct store_version store_version(const struct store *store)
{
    return (struct store_version){store->last_stamp, store->adoptions + 1};
}

bool store_is_at(const struct store *store, struct store_version version)
{
    const struct store_version now = store_version(store);
    return now.adoption == version.adoption && stamp_compare(now.last, version.last) == 0;
}
