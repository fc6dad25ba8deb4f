/* SPDX-License-Identifier: MIT
 *
 * salvage.c: see salvage.h.
 */
#include <string.h>

#include "core/store/elsewhere.h"
#include "core/store/store_private.h"

struct store_losses store_losses(const struct store *store)
{
    return store->losses;
}

bool store_is_adopting(const struct store *store)
{
    return store->base.state == BASE_ADOPTING;
}

void store_set_fallback(struct store *store, struct store *fallback)
{
    INVARIANT(store->read_only && fallback->read_only && store != fallback);
    INVARIANT(memcmp(store->identity.uuid, fallback->identity.uuid, 16) == 0);
    store->fallback = fallback;
}

void store_on_index_damage(struct store *store, void (*damaged)(void *ctx), void *ctx)
{
    store->index_damage.tell = damaged;
    store->index_damage.ctx = ctx;
}

bool store_index_is_damaged(const struct store *store)
{
    return store->index_damage.found;
}

/* Not by store_fail, which would run the callbacks of syncs in the middle of a lookup. */
enum err index_checked(struct store *store, enum err err)
{
    if ((err != ERR_INDEX && err != ERR_CORRUPT) || !store->index_damage.tell ||
        store->index_damage.found)
        return err;
    store->index_damage.found = true;
    store->failed = ERR_FAILED;
    store->index_damage.tell(store->index_damage.ctx);
    return err;
}

bool version_has_lost_pages(const struct store *store, const struct version *version)
{
    for (uint32_t i = 0; version->block && i < BLOCK_PAGES; i++)
        if (version->pages[i].state == PAGE_ELSEWHERE)
            return !store_is_hoard(store);
    return false;
}

bool page_read_blocking(struct store *store, const struct page *page, uint8_t out[PAGE_BYTES])
{
    size_t got = 0;
    memset(out, 0, PAGE_BYTES);
    if (page->state != PAGE_DATA)
        return false;
    struct segment *segment = segments_find(&store->segments, page->place.segment);
    return segment && segment_open(store, segment) == OK &&
           store->env->ops->file_read(segment->file, page->place.offset, out, page->len, &got) ==
               OK &&
           got == page->len && checksum32(out, page->len) == page->sum;
}

/* SA2. Replicas of the multi-site schemes have different stamps, so every version is tried. A page
 * that is elsewhere has no checksum, and only the stamp of its block identifies it. */
static bool read_equal(struct store *other, const struct object_key *key,
                       const struct version *wanted, uint32_t i, uint8_t out[PAGE_BYTES])
{
    const struct page *page = &wanted->pages[i];
    struct version version;
    for (enum err err = lookup(other, key, STAMP_MAX, &version); err == OK;
         err = lookup_older(other, key, version.stamp, &version)) {
        if (!page_read_blocking(other, &version.pages[i], out))
            continue;
        if (page->state == PAGE_ELSEWHERE && stamp_compare(version.stamp, wanted->stamp) == 0)
            return true;
        if (page->state == PAGE_DATA && checksum32(out, page->len) == page->sum) {
            memset(out + page->len, 0, PAGE_BYTES - page->len);
            return true;
        }
    }
    return false;
}

static enum err read_range(struct store *store, const struct store_range *range, struct stamp at)
{
    struct version version;
    uint8_t page[PAGE_BYTES];
    enum err err = lookup(store, &range->block, at, &version);
    memset(range->into, 0, range->length);
    for (uint32_t done = 0; err == OK && done < range->length;) {
        uint32_t i = (range->offset + done) / PAGE_BYTES;
        uint32_t skip = (range->offset + done) % PAGE_BYTES, left = range->length - done;
        uint32_t len = left < PAGE_BYTES - skip ? left : PAGE_BYTES - skip;
        bool found =
            page_read_blocking(store, &version.pages[i], page) || !page_holds(&version.pages[i]);
        for (struct store *other = store->fallback; other && !found; other = other->fallback)
            found = read_equal(other, &range->block, &version, i, page);
        if (!found)
            return ERR_CORRUPT;
        memcpy(range->into + done, page + skip, len);
        done += len;
    }
    return err == ERR_NOENT ? OK : err;
}

enum err read_around(struct store *store, const struct store_read *read)
{
    enum err err = OK;
    INVARIANT(store_is_salvaged(store));
    for (uint32_t i = 0; i < read->count && err == OK; i++) {
        const struct store_range *range = &read->ranges[i];
        err = read_range(store, range, stamp_compare(range->at, STAMP_ZERO) ? range->at : read->at);
    }
    return err;
}
