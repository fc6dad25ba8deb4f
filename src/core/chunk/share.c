/* SPDX-License-Identifier: MIT
 *
 * share.c: see share.h. Inodes and copied pages pass through the workspace, so leases, quotas and
 * transactions see an ordinary change. The extents do not: their cost must not grow with the pages.
 */
#include "core/chunk/share.h"

#include <stdlib.h>
#include <string.h>

#include "core/chunk/private.h"
#include "core/fs/data.h"
#include "core/fs/perm.h"
#include "core/fs/snapshots.h"
#include "core/store/snapshots.h"

/* SH2: of one commit */
#define COPIED_MOST  (FS_COPY_MAX / PAGE_BYTES) /* pages */
#define EXTENTS_MOST COPIED_MOST                /* of each file */
#define BLOCKS_MOST  1024u                      /* of the destination, in the log */

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool chunk_share_applies(const struct chunk_keeper *k, const struct fs_op *op)
{
    return op->code == FS_COPY && (op->flags & FS_COPY_SHARE) && op->cred.checked &&
           !op->cred.walks && !op->txn && k && k->copies;
}

struct chunk_share *chunk_share_new(void)
{
    struct chunk_share *share = zalloc(sizeof *share);
    ws_init(&share->snapshot);
    return share;
}

void chunk_share_free(struct chunk_share *share)
{
    if (share)
        ws_free(&share->snapshot);
    free(share);
}

/* --- where the pages of a range are --- */

struct logged_block {
    uint64_t index;
    uint32_t mask;
};

struct layout {
    uint64_t ino, first, pages; /* the range; it shrinks to what the lists can describe */
    uint32_t logged, logged_most;
    uint32_t extent_count, block_count;
    struct extent *extents;
    struct logged_block *blocks;
    bool overlaps; /* two extents do */
};

static uint64_t end_of(const struct layout *l)
{
    return l->first + l->pages;
}

/* The pages of a block that lie in the range. */
static uint32_t mask_in(const struct layout *l, uint64_t index)
{
    uint64_t base = index * BLOCK_PAGES;
    uint64_t from = l->first > base ? least(l->first - base, BLOCK_PAGES) : 0;
    uint64_t to = end_of(l) > base ? least(end_of(l) - base, BLOCK_PAGES) : 0;
    return (uint32_t)((UINT64_C(1) << to) - (UINT64_C(1) << from));
}

static bool note_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct layout *l = ctx;
    (void)stamp;
    l->overlaps = l->extent_count && extent->first < extent_end(&l->extents[l->extent_count - 1]);
    if (l->overlaps)
        return false;
    if (l->extent_count == EXTENTS_MOST) {
        l->pages = extent->first - l->first;
        return false;
    }
    l->extents[l->extent_count++] = *extent;
    return true;
}

static bool note_block(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct layout *l = ctx;
    uint32_t mask = version->pages & mask_in(l, key->sub);
    if (l->block_count == BLOCKS_MOST) {
        l->pages = key->sub * BLOCK_PAGES - l->first;
        return false;
    }
    l->blocks[l->block_count++] = (struct logged_block){key->sub, mask};
    for (; mask; mask &= mask - 1)
        if (l->logged++ == l->logged_most) {
            l->pages = key->sub * BLOCK_PAGES + (uint32_t)__builtin_ctz(mask) - l->first;
            return false;
        }
    return true;
}

static enum err survey(struct layout *l, struct store *store, struct stamp at, struct arena *arena)
{
    struct extent_range range = {l->ino, l->first, end_of(l) - 1, at};
    l->extents = arena_alloc(arena, sizeof *l->extents * EXTENTS_MOST);
    l->blocks = arena_alloc(arena, sizeof *l->blocks * BLOCKS_MOST);
    enum err err = extents_scan(store, &range, note_extent, l);
    if (err == OK && l->overlaps)
        err = ERR_CORRUPT;
    return err != OK ? err
                     : store_scan(store, OBJECT_BLOCK, l->ino, l->first / BLOCK_PAGES,
                                  (end_of(l) - 1) / BLOCK_PAGES, at, note_block, l);
}

/* Cuts the lists to the first so many pages of the range. Returns how many of these hold data. */
static uint64_t clip(struct layout *l, uint64_t pages)
{
    uint64_t filled = 0;
    INVARIANT(pages > 0 && pages <= l->pages);
    l->pages = pages;
    while (l->extent_count && l->extents[l->extent_count - 1].first >= end_of(l))
        l->extent_count--;
    for (struct extent *e = l->extents; e < l->extents + l->extent_count; e++) {
        *e = extent_part(e, e->first > l->first ? e->first : l->first,
                         least(extent_end(e), end_of(l)));
        filled += e->pages;
    }
    for (struct logged_block *b = l->blocks; b < l->blocks + l->block_count; b++) {
        b->mask &= mask_in(l, b->index);
        filled += ws_count_pages(b->mask);
    }
    return filled;
}

/* --- what is copied as data --- */

/* Bytes of one page of the source. */
struct piece {
    uint64_t at;
    struct bytes bytes; /* data NULL: a hole */
};

struct copying {
    struct fs_call *call, source;
    struct inode from, to;
    uint64_t length;
    struct layout read, replaced; /* the whole pages */
    struct piece edges[2];
    struct piece *logged;
    uint32_t logged_count;
};

static uint64_t place_of(const struct copying *c, const struct piece *piece)
{
    return piece->at - c->call->op->offset + c->call->op->offset2;
}

static enum err fetch_piece(struct copying *c, struct piece *piece)
{
    struct object_key key = key_block(c->from.ino, piece->at / PAGE_BYTES / BLOCK_PAGES);
    uint32_t page = (uint32_t)(piece->at / PAGE_BYTES % BLOCK_PAGES);
    struct object_version block;
    const uint8_t *data;
    if (!piece->bytes.len)
        return OK;
    enum err err = ws_get(c->source.ws, key, &block);
    if (err != OK || !block.present || !(block.pages >> page & 1))
        return err;
    err = ws_get_page(c->source.ws, key, page, &data);
    if (err == OK)
        piece->bytes.data = data + piece->at % PAGE_BYTES;
    return err;
}

static void list_pieces(struct copying *c)
{
    const struct layout *l = &c->read;
    uint64_t start = c->call->op->offset, end = start + c->length;
    uint64_t tail = least(end_of(l) * PAGE_BYTES, end);
    c->edges[0] = (struct piece){start, {NULL, l->first * PAGE_BYTES - start}};
    c->edges[1] = (struct piece){tail, {NULL, end - tail}};
    c->logged = ARENA_ARRAY(&c->call->ws->arena, struct piece, l->logged + 1);
    for (const struct logged_block *b = l->blocks; b < l->blocks + l->block_count; b++)
        for (uint32_t mask = b->mask; mask; mask &= mask - 1) {
            uint64_t at = (b->index * BLOCK_PAGES + (uint32_t)__builtin_ctz(mask)) * PAGE_BYTES;
            INVARIANT(c->logged_count < COPIED_MOST); /* SH2 */
            c->logged[c->logged_count++] = (struct piece){at, {NULL, least(end - at, PAGE_BYTES)}};
        }
}

/* All at once, and before the first write: the destination may be the same file. */
static enum err fetch_pieces(struct copying *c)
{
    enum err err = OK;
    for (uint32_t i = 0; i < 2 + c->logged_count; i++) {
        enum err one = fetch_piece(c, i < 2 ? &c->edges[i] : &c->logged[i - 2]);
        if (one != OK)
            err = one;
    }
    return err;
}

static enum err write_edge(struct copying *c, const struct piece *edge)
{
    uint64_t into = place_of(c, edge);
    if (edge->bytes.data)
        return data_write(c->call, &c->to, into, (struct data_source){.bytes = edge->bytes});
    return data_zero(c->call, &c->to, into, into + edge->bytes.len);
}

/* X1: the log gives up what it has of the destination's range, and gets what it has of the
 * source's. A hole among the latter means that the attempt has read an outdated block. */
static void write_logged(struct copying *c)
{
    const struct layout *l = &c->replaced;
    struct workspace *ws = c->call->ws;
    for (const struct logged_block *b = l->blocks; b < l->blocks + l->block_count; b++) {
        if (!b->mask)
            continue;
        uint32_t mask = mask_in(l, b->index);
        ws_punch(ws, key_block(l->ino, b->index), (uint32_t)__builtin_ctz(mask),
                 ws_count_pages(mask));
    }
    for (const struct piece *p = c->logged; p < c->logged + c->logged_count; p++) {
        uint64_t page = place_of(c, p) / PAGE_BYTES;
        if (fs_expect(c->call, p->bytes.data != NULL))
            ws_write_pages(ws, key_block(l->ino, page / BLOCK_PAGES),
                           (uint32_t)(page % BLOCK_PAGES), p->bytes, NULL);
    }
}

/* --- what is shared --- */

/* An extent that the destination has already keeps its time, so no backup saves it again. The
 * others get that of the commit. */
static struct chunk_remap remap_of(struct copying *c)
{
    const struct layout *to = &c->replaced;
    const struct extent *old = to->extents, *old_end = old + to->extent_count;
    for (struct extent *e = c->read.extents; e < c->read.extents + c->read.extent_count; e++) {
        e->ino = to->ino;
        e->first = e->first - c->read.first + to->first;
        while (old < old_end && old->first < e->first)
            old++;
        bool same = old < old_end && old->first == e->first && old->pages == e->pages &&
                    old->chunk == e->chunk && old->offset == e->offset;
        e->written = same ? old->written : STAMP_ZERO;
    }
    return (struct chunk_remap){to->ino, to->first, end_of(to), c->read.extents,
                                c->read.extent_count};
}

/* --- the operation --- */

static enum err find_source(struct chunk_share *share, struct store *store, struct copying *c)
{
    const struct fs_op *op = c->call->op;
    share->at = STAMP_MAX;
    if (op->ino != FS_SNAPSHOTS_INO)
        return inode_get(&c->source, op->ino, ERR_STALE, &c->from);
    if (!store_snapshot_at(store, op->snapshot_time, &share->at) ||
        !store_readable(store, share->at))
        return ERR_SNAPSHOT_GONE;
    c->source.ws = &share->snapshot;
    return inode_get(&c->source, op->attr.ino, ERR_STALE, &c->from);
}

/* As for an ordinary copy. The caller's kernel has checked the permissions. */
static enum err admit(struct copying *c)
{
    const struct fs_op *op = c->call->op;
    uint64_t apart = op->offset > op->offset2 ? op->offset - op->offset2 : op->offset2 - op->offset;
    enum err err = data_has(&c->from);
    if (err == OK)
        err = data_may_change(&c->to);
    if (err != OK)
        return err;
    c->length = op->offset < c->from.size ? least(op->length, c->from.size - op->offset) : 0;
    if (op->ino == op->ino2 && apart < c->length)
        return ERR_INVAL;
    if (c->length && (op->offset2 >= FS_FILE_MAX || c->length > FS_FILE_MAX - op->offset2))
        return ERR_FBIG;
    return c->length && apart % PAGE_BYTES == 0 ? OK : ERR_NOTSUP;
}

/* The source's last page has zeros behind its end (I3), so it counts as whole if the destination
 * ends there, too. */
static enum err find_pages(struct copying *c, struct store *store, struct stamp at)
{
    const struct fs_op *op = c->call->op;
    struct arena *arena = &c->call->ws->arena;
    bool ends = op->offset + c->length == c->from.size && op->offset2 + c->length >= c->to.size;
    uint64_t first = (op->offset + PAGE_BYTES - 1) / PAGE_BYTES;
    uint64_t end = (op->offset + c->length + (ends ? PAGE_BYTES - 1 : 0)) / PAGE_BYTES;
    if (first >= end)
        return ERR_NOTSUP;
    c->read = (struct layout){
        .ino = c->from.ino, .first = first, .pages = end - first, .logged_most = COPIED_MOST};
    enum err err = survey(&c->read, store, at, arena);
    c->replaced = (struct layout){.ino = c->to.ino,
                                  .first = (op->offset2 + PAGE_BYTES - 1) / PAGE_BYTES,
                                  .pages = c->read.pages,
                                  .logged_most = UINT32_MAX};
    if (err == OK)
        err = survey(&c->replaced, store, STAMP_MAX, arena);
    if (err == OK && c->replaced.pages < end - first) /* SH2 */
        c->length = (first + c->replaced.pages) * PAGE_BYTES - op->offset;
    return err;
}

static enum err change(struct copying *c)
{
    const uint64_t gained = clip(&c->read, c->replaced.pages);
    const uint64_t lost = clip(&c->replaced, c->replaced.pages);
    const uint64_t end = c->call->op->offset2 + c->length;
    list_pieces(c);
    enum err err = fetch_pieces(c);
    for (uint32_t i = 0; i < 2 && err == OK; i++)
        err = write_edge(c, &c->edges[i]);
    if (err == OK)
        err = perm_data_changed(c->call, &c->to);
    if (err != OK || !fs_expect(c->call, c->to.pages >= lost)) /* I3 */
        return err;
    write_logged(c);
    c->to.pages = c->to.pages - lost + gained;
    if (end > c->to.size)
        c->to.size = end;
    inode_touch(c->call, &c->to);
    inode_put(c->call, &c->to);
    return OK;
}

static enum err copy(struct chunk_share *share, struct store *store, struct copying *c)
{
    const struct fs_op *op = c->call->op;
    struct fs_result *result = c->call->result;
    enum err err = inode_get(c->call, op->ino2, ERR_STALE, &c->to);
    if (err == OK)
        err = find_source(share, store, c);
    if (err == OK)
        err = admit(c);
    if (err == OK)
        err = find_pages(c, store, share->at);
    if (err == OK)
        err = change(c);
    if (err != OK)
        return err;
    share->remap = remap_of(c);
    result->length = c->length;
    result->attr2 = inode_attr(&c->to);
    return OK;
}

enum err chunk_share_apply(struct chunk_share *share, struct store *store, struct fs_call *call)
{
    struct copying c = {.call = call, .source = *call};
    uint64_t mark = ws_mark(call->ws);
    memset(call->result, 0, sizeof *call->result);
    enum err err = copy(share, store, &c);
    if (call->contradiction || c.source.contradiction)
        err = ERR_CORRUPT;
    if (err != OK) {
        ws_rollback(call->ws, mark);
        memset(call->result, 0, sizeof *call->result);
    }
    return err;
}

enum err chunk_share_account(struct chunk_share *share, struct store *store,
                             const struct write_set *writes, struct stamp stamp,
                             struct chunk_writes *all)
{
    const struct chunk_remap *remap = &share->remap;
    const struct object_key key = chunk_key(CHUNK_HEAD_INO, CHUNK_SHARED_SUB);
    struct object_version mark;
    INVARIANT(remap->first < remap->end);
    for (struct extent *e = remap->extents; e < remap->extents + remap->count; e++)
        if (stamp_compare(e->written, STAMP_ZERO) == 0)
            e->written = stamp;
    enum err err = chunk_account_remap(store, writes, remap, all);
    if (err == ERR_NOENT)
        return stamp_compare(share->at, STAMP_MAX) == 0 ? ERR_CORRUPT : ERR_SNAPSHOT_GONE;
    if (err == OK && remap->count &&
        (store_get(store, key, STAMP_MAX, &mark) != OK || !mark.present))
        chunk_writes_put(all, key, bytes_from("")); /* SH4 */
    return err;
}
