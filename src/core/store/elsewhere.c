/* SPDX-License-Identifier: MIT
 *
 * elsewhere.c: see elsewhere.h. Bytes come and go as the cleaner moves them: the same pages with
 * the same stamps, at a later place in the log (apply.c, A1).
 */
#include "core/store/elsewhere.h"

#include "core/store/dedup.h"
#include "core/store/identity.h"
#include "core/store/ship.h"

bool store_is_hoard(const struct store *store)
{
    return store->identity.format == FORMAT_PARTIAL || store->identity.format == FORMAT_FULL_HOARD;
}

enum err store_make_hoard(struct store *store)
{
    struct store_identity identity = store->identity;
    if (store_is_hoard(store))
        return OK;
    if (store->read_only || store->chunked.used)
        return ERR_NOTSUP;
    identity.format = FORMAT_FULL_HOARD;
    enum err err =
        store_identity_write(store->env, store->path, &identity, store->limits.segment_bytes);
    if (err == OK)
        store->identity = identity;
    return err;
}

void store_set_keeper(struct store *store, const struct store_keeper *keeper)
{
    INVARIANT(!keeper || store_is_hoard(store));
    store->keeper = keeper;
}

bool store_wants_bytes(const struct store *store, const struct object_key *key)
{
    return key->kind != OBJECT_BLOCK || !store->keeper ||
           store->keeper->keeps(store->keeper->ctx, key->ino);
}

static uint32_t pages_elsewhere(const struct version *version)
{
    uint32_t pages = 0;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++)
        pages |= (uint32_t)(version->pages[i].state == PAGE_ELSEWHERE) << i;
    return pages;
}

enum err store_search_elsewhere(struct store *store, struct block_range *range, uint32_t most,
                                uint32_t *pages)
{
    struct walk walk;
    struct version version;
    INVARIANT(range->first.kind == OBJECT_BLOCK && range->last.kind == OBJECT_BLOCK);
    enum err err = walk_begin(&walk, store, range->first, range->last);
    while (!err && (err = walk_next(&walk, &range->first)) == OK) {
        if (most-- == 0)
            return ERR_AGAIN;
        err = lookup(store, &range->first, STAMP_MAX, &version);
        if (!err && (*pages = pages_elsewhere(&version)) != 0)
            return OK;
        err = err == ERR_NOENT ? OK : err;
    }
    return err;
}

enum err store_find_elsewhere(struct store *store, struct object_key *block)
{
    struct block_range range = {*block, blocks_of(block->ino).last};
    uint32_t pages;
    const enum err err = store_search_elsewhere(store, &range, UINT32_MAX, &pages);
    *block = range.first;
    return err;
}

/* --- the same pages at another place --- */

struct moving {
    struct entry entries[BLOCK_PAGES];
    const uint8_t *payloads[BLOCK_PAGES];
    uint32_t count;
};

static enum err move(struct store *store, struct moving *m, enum log_claim claim)
{
    struct append append = {.entries = m->entries,
                            .payloads = m->payloads,
                            .count = m->count,
                            .stamp = store->last_stamp,
                            .flags = FRAME_MOVED | FRAME_STAMPED,
                            .claim = claim};
    if (!m->count)
        return OK;
    if (store->read_only)
        return ERR_READ_ONLY;
    enum err err = log_append(store, &append);
    err = err ? err : store_apply(store, m->entries, m->count);
    if (err)
        return err;
    checkpoint_kick(store);
    cleaner_kick(store);
    return OK;
}

/* --- filling --- */

/* What another replica has of the block, page by page. */
struct filled {
    struct stamp stamp;
    struct {
        const uint8_t *bytes; /* NULL: it holds nothing */
        const uint32_t *sum;
        uint32_t len;
    } pages[BLOCK_PAGES];
};

static void fill_entry(struct filled *f, const struct entry *entry, const uint8_t *payload)
{
    bool holds = entry->action == WRITE_PAGES, whole = entry->action == WRITE_DELETE;
    uint32_t first = whole ? 0 : entry->first_page;
    uint32_t end = whole ? BLOCK_PAGES : first + entry_pages(entry);
    f->stamp = entry->stamp;
    for (uint32_t i = first; i < end; i++) {
        uint32_t at = (i - first) * PAGE_BYTES, rest = holds ? entry->length - at : 0;
        f->pages[i].bytes = holds ? payload + at : NULL;
        f->pages[i].sum = holds ? &entry->sums[i - first] : NULL;
        f->pages[i].len = rest < PAGE_BYTES ? rest : PAGE_BYTES;
    }
}

static enum err take_apart(struct store *store, const struct store_filling *filling,
                           struct filled *out)
{
    struct shipment s;
    const uint8_t *payload = filling->object.payload.data;
    enum err err = shipment_open(store, &filling->object, FRAME_ADOPTED, &s);
    for (uint32_t i = 0; i < s.count && !err; i++) {
        const struct entry *entry = &s.entries[i];
        if (!object_key_equal(&entry->key, &filling->block) || entry->action == WRITE_ELSEWHERE)
            return ERR_DECODE;
        fill_entry(out, entry, payload);
        payload += entry->action == WRITE_PAGES ? entry->length : 0;
    }
    return err;
}

/* Do both sides mean the same version? Either it has the same stamp; or nobody has changed it
 * between what is here and what was there. (An index that was made again may know an older stamp of
 * a block that became smaller.) */
static bool is_same(const struct store *store, const struct version *here, struct stamp there,
                    struct stamp last)
{
    return stamp_compare(here->stamp, there) == 0 ||
           (stamp_compare(store->last_stamp, last) >= 0 && stamp_compare(here->stamp, last) <= 0);
}

enum err store_fill(struct store *store, const struct store_filling *filling)
{
    struct version version;
    struct filled from = {.stamp = STAMP_ZERO};
    struct moving m = {.count = 0};
    arena_reset(&store->arena);
    enum err err = take_apart(store, filling, &from);
    err = err ? err : lookup(store, &filling->block, STAMP_MAX, &version);
    if (err)
        return err == ERR_NOENT ? OK : err;
    if (!is_same(store, &version, from.stamp, filling->last))
        return ERR_AGAIN;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        if (version.pages[i].state != PAGE_ELSEWHERE || !from.pages[i].bytes)
            continue;
        m.payloads[m.count] = from.pages[i].bytes;
        m.entries[m.count++] = (struct entry){.action = WRITE_PAGES,
                                              .key = filling->block,
                                              .first_page = i,
                                              .length = from.pages[i].len,
                                              .sums = from.pages[i].sum,
                                              .stamp = version.pages[i].stamp};
    }
    dedup_filled(store, &filling->block);
    return move(store, &m, CLAIM_NEW);
}

/* --- letting go --- */

static enum err let_go(struct store *store, const struct object_key *block)
{
    struct version version;
    struct moving m = {.count = 0};
    enum err err = lookup(store, block, STAMP_MAX, &version);
    for (uint32_t i = 0; i < BLOCK_PAGES && !err; i++)
        if (version.pages[i].state == PAGE_DATA)
            m.entries[m.count++] = (struct entry){.action = WRITE_ELSEWHERE,
                                                  .key = *block,
                                                  .first_page = i,
                                                  .length = 1,
                                                  .stamp = version.pages[i].stamp};
    arena_reset(&store->arena);
    if (err)
        return err == ERR_NOENT ? OK : err;
    return move(store, &m, CLAIM_FREES);
}

enum err store_let_go(struct store *store, struct object_key *at, uint32_t most)
{
    const struct object_key last = {OBJECT_BLOCK, UINT64_MAX, UINT64_MAX};
    if (at->kind < OBJECT_BLOCK)
        *at = (struct object_key){OBJECT_BLOCK, 0, 0};
    for (uint32_t i = 0; i < most; i++) {
        struct walk walk; /* the store changes between two of them */
        struct object_key key;
        enum err err = walk_begin(&walk, store, *at, last);
        err = err ? err : walk_next(&walk, &key);
        if (!err && !store_wants_bytes(store, &key))
            err = let_go(store, &key);
        if (err && err != ERR_NOENT)
            return err;
        *at = key;
        if (err || !object_key_next(at))
            return ERR_NOENT;
    }
    return OK;
}

/* --- a snapshot of the hoard's own --- */

enum err store_take_own_snapshot(struct store *store, struct object_key key, struct bytes value)
{
    struct version version;
    INVARIANT(store_is_hoard(store) && object_is_snapshot(&key));
    const enum err err = lookup(store, &key, STAMP_MAX, &version);
    if (err && err != ERR_NOENT)
        return err;
    if (stamp_compare(err ? STAMP_ZERO : version.stamp, store->last_stamp) >= 0)
        return ERR_STALE;
    struct moving m = {
        .entries = {{.action = WRITE_PUT, .key = key, .value = value, .stamp = store->last_stamp}},
        .count = 1};
    arena_reset(&store->arena);
    return move(store, &m, CLAIM_NEW);
}

enum err store_drop_own_snapshot(struct store *store, struct object_key key)
{
    struct version version;
    INVARIANT(store_is_hoard(store) && object_is_snapshot(&key));
    const enum err err = lookup(store, &key, STAMP_MAX, &version);
    if (err || !version.present)
        return err ? err : ERR_NOENT;
    const struct stamp after = {version.stamp.time, version.stamp.node + 1};
    struct moving m = {.entries = {{.action = WRITE_DELETE, .key = key, .stamp = after}},
                       .count = 1};
    arena_reset(&store->arena);
    return move(store, &m, CLAIM_FREES);
}
