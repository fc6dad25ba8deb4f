/* SPDX-License-Identifier: MIT
 *
 * blocks.c: see blocks.h.
 */
#include "core/chunk/blocks.h"

#include "core/base/assert.h"
#include "core/fs/extent.h"
#include "core/fs/fs.h"

#define BATCH      (2 * BLOCK_PAGES) /* extents: more than one block can have */
#define LAST_BLOCK (FS_FILE_MAX / (uint64_t)BLOCK_SIZE)

/* B1, B2 */
static void overlay(struct object_version *block, uint64_t index, const struct extent *extent)
{
    uint64_t base = index * BLOCK_PAGES, end = extent_end(extent);
    INVARIANT(extent->first < base + BLOCK_PAGES && end > base);
    uint64_t from = extent->first > base ? extent->first - base : 0;
    uint64_t to = end - base < BLOCK_PAGES ? end - base : BLOCK_PAGES;
    if (!block->present)
        *block = (struct object_version){.present = true};
    block->pages |= (uint32_t)((UINT64_C(1) << to) - (UINT64_C(1) << from));
    if (stamp_compare(extent->written, block->stamp) > 0)
        block->stamp = extent->written;
}

struct getting {
    uint64_t index;
    struct object_version *version;
};

static bool overlay_one(void *ctx, const struct extent *extent, struct stamp stamp)
{
    const struct getting *g = ctx;
    (void)stamp;
    overlay(g->version, g->index, extent);
    return true;
}

enum err blocks_get(struct store *store, struct object_key key, struct stamp at,
                    struct object_version *version)
{
    enum err err = store_get(store, key, at, version);
    if (err != OK || key.kind != OBJECT_BLOCK || !store_has_chunks(store) || key.sub > LAST_BLOCK)
        return err;
    uint64_t first = key.sub * BLOCK_PAGES;
    struct extent_range range = {key.ino, first, first + BLOCK_PAGES - 1, at};
    return extents_scan(store, &range, overlay_one, &(struct getting){key.sub, version});
}

/* A scan cannot run inside another, so the extents come in batches, and the log's blocks are merged
 * with each batch. */
struct merging {
    struct extent extents[BATCH];
    uint32_t count, next;  /* next: the first that may still overlap `key` */
    struct object_key key; /* the first block that has not been given */
    bool (*each)(void *ctx, const struct object_key *key, const struct object_version *version);
    void *ctx;
    bool stopped;
};

static bool collect(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct merging *m = ctx;
    (void)stamp;
    m->extents[m->count++] = *extent;
    return m->count < BATCH;
}

static void pass_ended_extents(struct merging *m)
{
    while (m->next < m->count && extent_end(&m->extents[m->next]) <= m->key.sub * BLOCK_PAGES)
        m->next++;
}

static void give(struct merging *m, uint64_t index, struct object_version version)
{
    INVARIANT(index >= m->key.sub);
    m->key.sub = index;
    pass_ended_extents(m);
    for (uint32_t i = m->next; i < m->count && m->extents[i].first / BLOCK_PAGES <= index; i++)
        overlay(&version, index, &m->extents[i]);
    m->stopped = !m->each(m->ctx, &m->key, &version);
    m->key.sub++;
}

/* The blocks before `end` that only extents have. */
static void give_before(struct merging *m, uint64_t end)
{
    for (pass_ended_extents(m); !m->stopped && m->next < m->count; pass_ended_extents(m)) {
        uint64_t first = m->extents[m->next].first / BLOCK_PAGES;
        uint64_t index = first > m->key.sub ? first : m->key.sub;
        if (index >= end)
            return;
        give(m, index, (struct object_version){.present = false});
    }
}

static bool merge_block(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct merging *m = ctx;
    give_before(m, key->sub);
    if (!m->stopped)
        give(m, key->sub, *version);
    return !m->stopped;
}

enum err blocks_scan(struct store *store, const struct blocks_range *range,
                     bool (*each)(void *ctx, const struct object_key *key,
                                  const struct object_version *version),
                     void *ctx)
{
    const struct object_key from = range->from;
    if (from.kind != OBJECT_BLOCK || !store_has_chunks(store))
        return store_scan(store, from.kind, from.ino, from.sub, range->to, range->at, each, ctx);
    struct merging m = {.key = from, .each = each, .ctx = ctx};
    uint64_t to = range->to < LAST_BLOCK ? range->to : LAST_BLOCK;
    while (!m.stopped && m.key.sub <= to) {
        struct extent_range pages = {from.ino, m.key.sub * BLOCK_PAGES, (to + 1) * BLOCK_PAGES - 1,
                                     range->at};
        m.count = m.next = 0;
        enum err err = extents_scan(store, &pages, collect, &m);
        /* The block in which a full batch ends may have more extents. */
        uint64_t end = m.count == BATCH ? extent_end(&m.extents[BATCH - 1]) / BLOCK_PAGES : to + 1;
        end = end <= to ? end : to + 1;
        if (err == OK && end <= m.key.sub)
            err = ERR_CORRUPT; /* they overlap */
        if (err == OK)
            err = store_scan(store, from.kind, from.ino, m.key.sub, end - 1, range->at, merge_block,
                             &m);
        if (err != OK)
            return err;
        give_before(&m, end);
        m.key.sub = end;
    }
    return OK;
}
