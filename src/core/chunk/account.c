/* SPDX-License-Identifier: MIT
 *
 * account.c: see account.h.
 */
#include "core/chunk/account.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

#define ENTRY_BYTES 32u /* of a record's entry beside its value */

/* As grow, in an arena. */
static void *extend(struct arena *arena, void *array, size_t count, size_t *room, size_t size)
{
    if (count < *room)
        return array;
    *room = *room ? 2 * *room : 16;
    void *larger = arena_alloc(arena, *room * size);
    return count ? memcpy(larger, array, count * size) : larger;
}

/* --- write sets --- */

void chunk_writes_add(struct chunk_writes *w, struct write write)
{
    w->set.items = extend(w->arena, w->set.items, w->set.count, &w->room, sizeof write);
    w->set.items[w->set.count++] = write;
}

void chunk_writes_put(struct chunk_writes *writes, struct object_key key, struct bytes value)
{
    chunk_writes_add(writes, (struct write){.action = WRITE_PUT, .key = key, .value = value});
}

void chunk_writes_delete(struct chunk_writes *writes, struct object_key key)
{
    chunk_writes_add(writes, (struct write){.action = WRITE_DELETE, .key = key});
}

void chunk_writes_extent(struct chunk_writes *writes, const struct extent *extent)
{
    chunk_writes_put(writes, key_extent(extent->ino, extent_end(extent) - 1),
                     extent_encode(extent, writes->arena));
}

static void set_mark(struct chunk_writes *writes, struct object_key key, bool was, bool is)
{
    if (is && !was)
        chunk_writes_put(writes, key, bytes_from(""));
    else if (was && !is)
        chunk_writes_delete(writes, key);
}

void chunk_writes_record(struct chunk_writes *writes, const struct chunk_record *before,
                         const struct chunk_record *after)
{
    INVARIANT(!before || before->id == after->id);
    chunk_writes_put(writes, chunk_key(CHUNK_RECORD_INO, after->id),
                     chunk_record_encode(after, writes->arena));
    set_mark(writes, chunk_key(CHUNK_TOMBSTONE_INO, after->id), before && !before->live,
             !after->live);
    set_mark(writes, chunk_key(CHUNK_SPARSE_INO, after->id), before && chunk_is_sparse(before),
             chunk_is_sparse(after));
}

/* X2: pages of one chunk that extents lose and gain. */
struct recount {
    uint64_t chunk;
    uint64_t lost, gained;
};

static enum err recount(struct chunk_writes *writes, struct store *store, struct recount change)
{
    struct chunk_record before, after;
    enum err err = chunk_record_get(store, change.chunk, &before);
    if ((err == ERR_NOENT && !change.gained) || (err == OK && before.live < change.lost))
        return ERR_CORRUPT;
    if (err != OK)
        return err;
    uint64_t live = before.live - change.lost + change.gained;
    if (live > UINT32_MAX)
        return ERR_NOTSUP;
    if (live && !before.length) /* another history has filled it */
        return ERR_NOENT;
    after = before;
    after.live = (uint32_t)live;
    chunk_writes_record(writes, &before, &after);
    return OK;
}

enum err chunk_writes_release(struct chunk_writes *writes, struct store *store, uint64_t chunk,
                              uint32_t pages)
{
    return recount(writes, store, (struct recount){.chunk = chunk, .lost = pages});
}

/* --- cutting extents --- */

struct cut {
    uint64_t ino, first, end; /* pages */
};

struct cutting {
    struct chunk_writes writes;
    struct cut *cuts; /* sorted; none touches another */
    size_t count, room;
    size_t at; /* the first that the next extent may overlap */
    struct recount *recounts;
    size_t recount_count, recount_room;
    const struct chunk_remap *remap; /* or NULL */
};

static int by_place(const void *a, const void *b)
{
    const struct cut *x = a, *y = b;
    if (x->ino != y->ino)
        return x->ino < y->ino ? -1 : 1;
    return x->first < y->first ? -1 : x->first > y->first;
}

static int by_chunk(const void *a, const void *b)
{
    const struct recount *x = a, *y = b;
    return x->chunk < y->chunk ? -1 : x->chunk > y->chunk;
}

static void add_cut(struct cutting *c, struct cut cut)
{
    c->cuts = extend(c->writes.arena, c->cuts, c->count, &c->room, sizeof cut);
    c->cuts[c->count++] = cut;
}

static void add_recount(struct cutting *c, struct recount change)
{
    c->recounts =
        extend(c->writes.arena, c->recounts, c->recount_count, &c->recount_room, sizeof change);
    c->recounts[c->recount_count++] = change;
}

/* Copies the write, unless it would remove pages from a block of the log that has none of them. */
static enum err take_write(struct cutting *c, struct store *store, const struct write *write)
{
    bool whole = write->action == WRITE_DELETE;
    uint32_t first = whole ? 0 : write->first_page, pages = whole ? BLOCK_PAGES : write->pages;
    struct object_version block = {.present = true, .pages = UINT32_MAX};
    if (write->key.kind != OBJECT_BLOCK) {
        chunk_writes_add(&c->writes, *write);
        return OK;
    }
    INVARIANT(pages > 0 && first + pages <= BLOCK_PAGES);
    enum err err =
        write->action == WRITE_PAGES ? OK : store_get(store, write->key, STAMP_MAX, &block);
    if (err != OK)
        return err;
    if (block.present && (block.pages & ((UINT64_C(1) << pages) - 1) << first))
        chunk_writes_add(&c->writes, *write);
    if (whole && MUTANT(chunk_cut_forgotten))
        return OK;
    uint64_t page = write->key.sub * BLOCK_PAGES + first;
    add_cut(c, (struct cut){write->key.ino, page, page + pages});
    return OK;
}

static void join_cuts(struct cutting *c)
{
    size_t kept = 0;
    qsort(c->cuts, c->count, sizeof *c->cuts, by_place);
    for (size_t i = 1; i < c->count; i++) {
        struct cut *last = &c->cuts[kept];
        if (c->cuts[i].ino != last->ino || c->cuts[i].first > last->end)
            c->cuts[++kept] = c->cuts[i];
        else if (c->cuts[i].end > last->end)
            last->end = c->cuts[i].end;
    }
    c->count = kept + 1;
}

static uint32_t keep_part(struct cutting *c, const struct extent *extent, uint64_t first,
                          uint64_t end)
{
    if (first >= end)
        return 0;
    struct extent part = extent_part(extent, first, end);
    chunk_writes_extent(&c->writes, &part);
    return part.pages;
}

static int by_end(const void *a, const void *b)
{
    uint64_t x = extent_end(a), y = extent_end(b);
    return x < y ? -1 : x > y;
}

/* Does a new extent get the key of this one? */
static bool is_remapped(const struct cutting *c, const struct extent *extent)
{
    const struct chunk_remap *remap = c->remap;
    return remap && remap->count && remap->ino == extent->ino &&
           bsearch(extent, remap->extents, remap->count, sizeof *extent, by_end);
}

/* Takes every cut out of the extent at once: a write set has one write for a key. */
static bool cut_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct cutting *c = ctx;
    uint64_t from = extent->first, end = extent_end(extent);
    uint32_t kept = 0;
    (void)stamp;
    for (size_t i = c->at; i < c->count && c->cuts[i].ino == extent->ino && c->cuts[i].first < end;
         i++) {
        kept += keep_part(c, extent, from, c->cuts[i].first);
        from = c->cuts[i].end;
        if (i > c->at) /* its own scan begins behind this extent */
            c->cuts[i].first = from < end ? from : end;
    }
    INVARIANT(from > extent->first); /* the scan has found it for the first of them */
    if (from >= end && !is_remapped(c, extent))
        chunk_writes_delete(&c->writes, key_extent(extent->ino, end - 1));
    if (kept && from < end && MUTANT(chunk_split_counts_twice))
        kept = extent->pages - (uint32_t)(end - from);
    kept += keep_part(c, extent, from, end);
    add_recount(c, (struct recount){.chunk = extent->chunk, .lost = extent->pages - kept});
    return true;
}

static enum err recount_all(struct cutting *c, struct store *store)
{
    enum err err = OK;
    if (c->recount_count)
        qsort(c->recounts, c->recount_count, sizeof *c->recounts, by_chunk);
    for (size_t i = 0; i < c->recount_count && err == OK;) {
        struct recount sum = {.chunk = c->recounts[i].chunk};
        for (; i < c->recount_count && c->recounts[i].chunk == sum.chunk; i++) {
            sum.lost += c->recounts[i].lost;
            sum.gained += c->recounts[i].gained;
        }
        err = recount(&c->writes, store, sum);
    }
    return err;
}

static enum err account(struct cutting *c, struct store *store, const struct write_set *writes)
{
    enum err err = OK;
    for (size_t i = 0; i < writes->count && err == OK; i++)
        err = take_write(c, store, &writes->items[i]);
    if (c->count)
        join_cuts(c);
    for (; c->at < c->count && err == OK; c->at++) {
        const struct cut *cut = &c->cuts[c->at];
        struct extent_range range = {cut->ino, cut->first, cut->end - 1, STAMP_MAX};
        if (cut->first < cut->end)
            err = extents_scan(store, &range, cut_extent, c);
    }
    return err == OK ? recount_all(c, store) : err;
}

enum err chunk_account(struct store *store, const struct write_set *writes, struct arena *arena,
                       struct write_set *all)
{
    struct cutting c = {.writes = {.arena = arena}};
    if (!store_has_chunks(store)) {
        *all = *writes;
        return OK;
    }
    enum err err = account(&c, store, writes);
    *all = c.writes.set;
    return err;
}

enum err chunk_account_remap(struct store *store, const struct write_set *writes,
                             const struct chunk_remap *remap, struct chunk_writes *all)
{
    struct cutting c = {.writes = *all, .remap = remap};
    add_cut(&c, (struct cut){remap->ino, remap->first, remap->end});
    for (const struct extent *e = remap->extents; e < remap->extents + remap->count; e++) {
        INVARIANT(e->ino == remap->ino && e->first >= remap->first && extent_end(e) <= remap->end);
        chunk_writes_extent(&c.writes, e);
        add_recount(&c, (struct recount){.chunk = e->chunk, .gained = e->pages});
    }
    enum err err = account(&c, store, writes);
    *all = c.writes;
    return err;
}

uint64_t chunk_account_bytes(struct store *store, const struct write_set *writes,
                             struct arena *arena)
{
    struct write_set all;
    uint64_t bytes = 0;
    if (!store_has_chunks(store) || chunk_account(store, writes, arena, &all) != OK)
        return 0;
    for (size_t i = 0; i < all.count; i++)
        if (object_is_extent(&all.items[i].key) || object_is_of_chunk(&all.items[i].key))
            bytes += ENTRY_BYTES + all.items[i].value.len;
    return bytes;
}
