/* SPDX-License-Identifier: MIT
 *
 * equal_pages.c: see equal_pages.h, and DD1 to DD3 of dedup.h.
 */
#include "core/store/equal_pages.h"

#include <string.h>

static bool look_alike(const struct page *a, const struct page *b)
{
    return a->state == PAGE_DATA && b->state == PAGE_DATA && a->len == b->len && a->sum == b->sum;
}

static bool same_write(const struct page *a, const struct page *b)
{
    return stamp_compare(a->stamp, b->stamp) == 0;
}

static bool are_several(uint32_t sharers)
{
    return (sharers & (sharers - 1)) != 0;
}

void equal_pages_add(struct store *store, struct equal_pages *e, struct object_key block)
{
    INVARIANT(block.kind == OBJECT_BLOCK && e->count <= SHARERS_MOST);
    if (e->count == SHARERS_MOST || lookup(store, &block, STAMP_MAX, &e->versions[e->count]) != OK)
        return;
    bool some = false;
    for (uint32_t i = 0; i < BLOCK_PAGES && !some; i++)
        some = look_alike(&e->versions[0].pages[i], &e->versions[e->count].pages[i]);
    if (some)
        e->keys[e->count++] = block;
}

/* 0: all that have the page have it at one place already. */
static uint32_t sharers_of(const struct equal_pages *e, uint32_t i)
{
    const struct page *first = &e->versions[0].pages[i];
    uint32_t sharers = 0;
    bool gains = false;
    for (uint32_t file = 0; file < e->count; file++) {
        const struct page *page = &e->versions[file].pages[i];
        if (!look_alike(first, page))
            continue;
        sharers |= 1u << file;
        gains |= place_lsn(page->place) != place_lsn(first->place);
    }
    return gains ? sharers : 0;
}

bool equal_pages_find(struct equal_pages *e, struct store_read *read)
{
    uint32_t all = 0;
    for (uint32_t i = 0; i < BLOCK_PAGES && e->count > 1; i++) {
        e->sharers[i] = sharers_of(e, i);
        all |= e->sharers[i];
    }
    read->at = STAMP_MAX;
    read->ranges = e->ranges;
    read->count = 0;
    for (uint32_t file = 0; file < e->count; file++)
        if (all >> file & 1)
            e->ranges[read->count++] = (struct store_range){
                .block = e->keys[file], .length = BLOCK_SIZE, .into = e->bytes[file]};
    INVARIANT(read->count != 1);
    return read->count > 0;
}

static const uint8_t *bytes_of(const struct equal_pages *e, uint32_t file, uint32_t i)
{
    return e->bytes[file] + (size_t)i * PAGE_BYTES;
}

/* DD3. The cleaner may have moved a page meanwhile, so its stamp counts and not its place. */
static void drop_unequal(struct store *store, struct equal_pages *e, uint32_t file)
{
    struct version now;
    bool there = lookup(store, &e->keys[file], STAMP_MAX, &now) == OK;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const struct page *was = &e->versions[file].pages[i];
        if (!(e->sharers[i] >> file & 1))
            continue;
        bool stayed = there && look_alike(was, &now.pages[i]) && same_write(was, &now.pages[i]);
        if (!stayed || memcmp(bytes_of(e, 0, i), bytes_of(e, file, i), was->len) != 0)
            e->sharers[i] &= ~(1u << file);
    }
}

/* May page i be in the same entries as the one before it? */
static bool continues(const struct equal_pages *e, uint32_t i)
{
    bool same = e->sharers[i] == e->sharers[i - 1] && e->versions[0].pages[i - 1].len == PAGE_BYTES;
    for (uint32_t file = 0; file < e->count && same; file++)
        same = !(e->sharers[i] >> file & 1) ||
               same_write(&e->versions[file].pages[i], &e->versions[file].pages[i - 1]);
    return same;
}

/* An entry for each file that has the pages [first, end). */
static void add_run(struct equal_pages *e, struct append *append, const uint32_t *sums,
                    uint32_t first, uint32_t end)
{
    uint32_t before = append->count;
    uint32_t length = (end - first - 1) * PAGE_BYTES + e->versions[0].pages[end - 1].len;
    for (uint32_t file = 0; file < e->count; file++) {
        if (!(e->sharers[first] >> file & 1))
            continue;
        e->payloads[append->count] = bytes_of(e, 0, first);
        e->entries[append->count] = (struct entry){.action = WRITE_PAGES,
                                                   .key = e->keys[file],
                                                   .first_page = first,
                                                   .length = length,
                                                   .sums = sums + first,
                                                   .stamp = e->versions[file].pages[first].stamp,
                                                   .shares = append->count > before};
        append->count++;
    }
    INVARIANT(append->count >= before + 2);
}

enum err equal_pages_merge(struct store *store, struct equal_pages *e)
{
    uint32_t sums[BLOCK_PAGES];
    struct append append = {.entries = e->entries,
                            .payloads = e->payloads,
                            .stamp = store->last_stamp,
                            .flags = FRAME_MOVED | FRAME_STAMPED,
                            .claim = CLAIM_NEW};
    INVARIANT(store->identity.format >= FORMAT_DEDUPLICATED); /* DD5 */
    for (uint32_t file = 0; file < e->count; file++)
        drop_unequal(store, e, file);
    for (uint32_t i = 0; i < BLOCK_PAGES; i++)
        sums[i] = e->versions[0].pages[i].sum;
    for (uint32_t first = 0, end; first < BLOCK_PAGES; first = end) {
        for (end = first + 1; end < BLOCK_PAGES && continues(e, end);)
            end++;
        if (are_several(e->sharers[first]))
            add_run(e, &append, sums, first, end);
    }
    if (!append.count)
        return OK;
    arena_reset(&store->arena);
    enum err err = log_append(store, &append);
    return err ? err : store_apply(store, e->entries, append.count);
}
