/* SPDX-License-Identifier: MIT
 *
 * id_set.c: see id_set.h.
 */
#include "core/chunk/id_set.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define PAGE_IDS 254u

struct id_page {
    uint32_t count;
    uint64_t ids[PAGE_IDS];
};

/* The first page whose last id is not less than `id`; set->count: none. */
static uint32_t page_of(const struct id_set *set, uint64_t id)
{
    uint32_t low = 0, high = set->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct id_page *page = set->pages[middle];
        INVARIANT(page->count > 0); /* IS1 */
        if (page->ids[page->count - 1] < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Likewise the first id of the page. */
static uint32_t place_in(const struct id_page *page, uint64_t id)
{
    uint32_t low = 0, high = page->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (page->ids[middle] < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

uint64_t id_set_next(const struct id_set *set, uint64_t from)
{
    uint32_t at = page_of(set, from);
    return at < set->count ? set->pages[at]->ids[place_in(set->pages[at], from)] : ID_NONE;
}

static struct id_page *insert_page(struct id_set *set, uint32_t at)
{
    set->pages = grow(set->pages, set->count, &set->room, sizeof(struct id_page *));
    memmove(set->pages + at + 1, set->pages + at, (set->count++ - at) * sizeof(struct id_page *));
    return set->pages[at] = zalloc(sizeof(struct id_page));
}

static void remove_page(struct id_set *set, uint32_t at)
{
    free(set->pages[at]);
    memmove(set->pages + at, set->pages + at + 1, (--set->count - at) * sizeof(struct id_page *));
}

/* A page with room, in which the id belongs. Ids mostly ascend, and then fill their pages. */
static struct id_page *page_for(struct id_set *set, uint64_t id)
{
    uint32_t at = page_of(set, id);
    if (at == set->count)
        return at && set->pages[at - 1]->count < PAGE_IDS ? set->pages[at - 1]
                                                          : insert_page(set, at);
    struct id_page *page = set->pages[at];
    if (page->count < PAGE_IDS)
        return page;
    struct id_page *upper = insert_page(set, at + 1);
    page->count = upper->count = PAGE_IDS / 2;
    memcpy(upper->ids, page->ids + page->count, upper->count * sizeof id);
    return id < upper->ids[0] ? page : upper;
}

void id_set_add(struct id_set *set, uint64_t id)
{
    STATIC_ASSERT(PAGE_IDS % 2 == 0, "a page splits into halves");
    if (id_set_next(set, id) == id)
        return;
    struct id_page *page = page_for(set, id);
    uint32_t i = place_in(page, id);
    memmove(page->ids + i + 1, page->ids + i, (page->count++ - i) * sizeof id);
    page->ids[i] = id;
}

/* IS2 */
static void join_next(struct id_set *set, uint32_t at)
{
    if (at + 1 >= set->count || set->pages[at]->count + set->pages[at + 1]->count > PAGE_IDS / 2)
        return;
    struct id_page *page = set->pages[at];
    const struct id_page *next = set->pages[at + 1];
    memcpy(page->ids + page->count, next->ids, next->count * sizeof *next->ids);
    page->count += next->count;
    remove_page(set, at + 1);
}

void id_set_remove(struct id_set *set, uint64_t id)
{
    uint32_t at = page_of(set, id);
    if (at == set->count)
        return;
    struct id_page *page = set->pages[at];
    uint32_t i = place_in(page, id);
    if (page->ids[i] != id)
        return;
    memmove(page->ids + i, page->ids + i + 1, (--page->count - i) * sizeof id);
    if (page->count)
        join_next(set, at);
    else
        remove_page(set, at);
    if (at)
        join_next(set, at - 1);
}

void id_set_clear(struct id_set *set)
{
    for (uint32_t i = 0; i < set->count; i++)
        free(set->pages[i]);
    free(set->pages);
    *set = (struct id_set){0};
}
