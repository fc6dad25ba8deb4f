/* SPDX-License-Identifier: MIT
 *
 * quota_history.c: see quota_history.h.
 */
#include "core/replica/quota_history.h"

#include "core/fs/extent.h"

#define ENTRY_BYTES 64u  /* of the index, for each version */
#define NAMES_BYTES 128u /* for the directory entry and the directory's inode; an estimate */

/* The pages [first, end) of one block, as a bit for each. */
static uint32_t page_bits(uint64_t first, uint64_t end)
{
    return (uint32_t)((UINT64_C(1) << end) - (UINT64_C(1) << first));
}

struct held {
    uint64_t first; /* the block's first page in its file */
    uint32_t pages;
};

static bool add_extent(void *ctx, const struct extent *extent, struct stamp)
{
    struct held *held = ctx;
    const uint64_t end = extent_end(extent) - held->first;
    held->pages |= page_bits(extent->first > held->first ? extent->first - held->first : 0,
                             end < BLOCK_PAGES ? end : BLOCK_PAGES);
    return true;
}

static enum err superseded_pages(struct store *store, const struct write *write, uint64_t *bytes)
{
    struct object_version block;
    enum err err = store_get(store, write->key, STAMP_MAX, &block);
    struct held held = {write->key.sub * BLOCK_PAGES, err == OK && block.present ? block.pages : 0};
    const struct extent_range range = {write->key.ino, held.first, held.first + BLOCK_PAGES - 1,
                                       STAMP_MAX};
    if (err == OK && write->key.kind == OBJECT_BLOCK && store_has_chunks(store))
        err = extents_scan(store, &range, add_extent, &held);
    if (write->action != WRITE_DELETE)
        held.pages &= page_bits(write->first_page, write->first_page + write->pages);
    *bytes = (uint64_t)__builtin_popcount(held.pages) * PAGE_BYTES;
    return err;
}

enum err history_of_contents(struct store *store, const struct write *write,
                             const struct inode *owner, uint64_t *bytes)
{
    struct object_version old;
    if (write->key.kind == OBJECT_BLOCK && !owner->nlink) {
        *bytes = write->action == WRITE_PAGES ? (uint64_t)write->pages * PAGE_BYTES : 0;
        return OK;
    }
    if (object_kind_is_block(write->key.kind))
        return superseded_pages(store, write, bytes);
    const enum err err = store_get(store, write->key, STAMP_MAX, &old);
    *bytes = err == OK && old.present ? ENTRY_BYTES + old.value.len : 0;
    return err;
}

int64_t history_of_inode(const struct inode *was, const struct inode *is, size_t value_bytes)
{
    if (!was->mode)
        return is->nlink ? 0 : ENTRY_BYTES;
    int64_t bytes = (int64_t)(ENTRY_BYTES + NAMES_BYTES + value_bytes);
    if (was->nlink && !is->nlink)
        bytes += (int64_t)(is->pages * PAGE_BYTES);
    if (!was->nlink && is->nlink)
        bytes -= (int64_t)(was->pages * PAGE_BYTES);
    return bytes;
}
