/* SPDX-License-Identifier: MIT
 *
 * page_sums.c: see page_sums.h.
 */
#include "core/store/page_sums.h"

#include "core/store/store_private.h"

enum err store_page_sums(struct store *store, const struct object_key *block, struct stamp at,
                         struct page_sums *out)
{
    struct version version;
    *out = (struct page_sums){0};
    enum err err = lookup(store, block, at, &version);
    if (err != OK)
        return err == ERR_NOENT ? OK : err;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const struct page *page = &version.pages[i];
        if (page->state != PAGE_DATA)
            continue;
        *(page->len == PAGE_BYTES ? &out->full : &out->shorter) |= UINT32_C(1) << i;
        out->sums[i] = page->sum;
    }
    return OK;
}

uint32_t store_pages_until(struct store *store, const struct object_key *block, struct stamp at,
                           uint64_t time)
{
    struct version version;
    uint32_t pages = 0;
    if (!store_readable(store, at) || lookup(store, block, at, &version) != OK)
        return 0;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++)
        if (version.pages[i].state == PAGE_DATA && version.pages[i].stamp.time <= time)
            pages |= UINT32_C(1) << i;
    return pages;
}
