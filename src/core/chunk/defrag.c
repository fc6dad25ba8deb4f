/* SPDX-License-Identifier: MIT
 *
 * defrag.c: see defrag.h.
 */
#include <stdlib.h>

#include "core/base/grow.h"
#include "core/chunk/private.h"
#include "core/fs/call.h"
#include "core/store/versions.h"

#define REGIONS_MOST 4096u  /* candidates; others wait for a sweep */
#define SWEEP_STEP   1024u  /* extents of one tick */
#define SWEEP_PAUSE  60u    /* times limits.rest_ns */
#define STEP         16u    /* regions of one tick */
#define SOURCES_MOST 256u   /* chunks of one job; bounds the record that commits it */
#define COUNTED_MOST 32768u /* extents; bounds the search for a chunk's other pages */
#define EXTENT_SHARE 16u    /* DF2 */

struct defrag_region {
    uint64_t ino, first; /* `first`: a page */
    uint64_t due_ns;
};

/* --- the candidates --- */

static void sweep_later(struct chunk_keeper *k)
{
    if (!k->defrag.sweep_again_ns)
        k->defrag.sweep_again_ns = keeper_now(k) + SWEEP_PAUSE * k->options.site.limits.rest_ns;
}

void defrag_note(struct chunk_keeper *k, uint64_t ino, uint64_t page)
{
    const struct chunk_limits *limits = &k->options.site.limits;
    struct defrag *d = &k->defrag;
    const struct defrag_region region = {ino, page - page % limits->chunk_pages,
                                         keeper_now(k) + limits->rest_ns};
    for (uint32_t i = d->count; i-- > 0;)
        if (d->regions[i].ino == ino && d->regions[i].first == region.first) {
            d->regions[i] = region;
            return;
        }
    if (d->count == REGIONS_MOST)
        sweep_later(k);
    if (!limits->small_pages || d->count == REGIONS_MOST)
        return;
    d->regions = grow(d->regions, d->count, &d->room, sizeof region);
    d->regions[d->count++] = region;
}

void defrag_end(struct chunk_keeper *k)
{
    free(k->defrag.regions);
    k->defrag = (struct defrag){0};
}

/* --- the sweep: DF1 --- */

static bool sweep_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct chunk_keeper *k = ctx;
    const struct chunk_limits *limits = &k->options.site.limits;
    struct extent *last = &k->defrag.last_small, extent;
    if (!object_is_extent(key))
        return false;
    if (extent_decode(key, version->value, &extent) != OK || extent.pages >= limits->small_pages)
        return true;
    if (last->ino == extent.ino &&
        last->first / limits->chunk_pages == extent.first / limits->chunk_pages)
        defrag_note(k, extent.ino, extent.first);
    *last = extent;
    return true;
}

static void sweep(struct chunk_keeper *k)
{
    struct defrag *d = &k->defrag;
    if (d->sweep == SWEEP_DONE && d->sweep_again_ns && keeper_now(k) >= d->sweep_again_ns)
        d->sweep = SWEEP_DUE;
    if (d->sweep == SWEEP_DUE) {
        d->sweep = SWEEP_RUNNING;
        d->sweep_at = key_extent(0, 0);
        d->sweep_again_ns = 0;
    }
    if (d->sweep != SWEEP_RUNNING || d->count + SWEEP_STEP > REGIONS_MOST / 2)
        return; /* the other half is for files that are being written */
    struct store_walk walk = {
        .from = d->sweep_at, .at = STAMP_MAX, .most = SWEEP_STEP, .brief = true};
    if (store_walk(k->options.store, &walk, sweep_one, k) != OK)
        return; /* the same step again, when a scrub has repaired the index */
    d->sweep_at = walk.next;
    if (!walk.more || !object_is_extent(&walk.next))
        d->sweep = SWEEP_DONE;
}

/* --- planning a job --- */

/* A chunk with small extents in the region. */
struct source {
    uint64_t chunk;
    uint32_t live; /* pages; 0: none may move */
    uint32_t own;  /* those that were found in this file */
    bool remains;  /* it has an extent in the region that does not move */
};

struct plan {
    struct chunk_keeper *keeper;
    struct defrag_region region;
    struct run *runs; /* all extents that begin in the region; then those that move */
    uint32_t run_count, run_room, pages;
    uint32_t joints; /* extents that are saved */
    struct source sources[SOURCES_MOST];
    uint32_t source_count;
    struct extent_range around; /* where the file may have pages of them */
    uint32_t counted;           /* extents there */
    bool busy;                  /* the region is being changed */
};

static bool note_block(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct plan *p = ctx;
    (void)key;
    p->busy = !keeper_has_rested(p->keeper, version->stamp);
    return !p->busy;
}

static bool note_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct plan *p = ctx;
    if (extent->first >= p->region.first) {
        p->runs = grow(p->runs, p->run_count, &p->run_room, sizeof *p->runs);
        p->runs[p->run_count++] = (struct run){*extent, stamp};
    }
    return true;
}

static enum err survey(struct plan *p)
{
    struct store *store = p->keeper->options.store;
    uint64_t last = p->region.first + p->keeper->options.site.limits.chunk_pages - 1;
    const struct extent_range range = {p->region.ino, p->region.first, last, STAMP_MAX};
    p->around = range;
    enum err err = store_scan(store, OBJECT_BLOCK, range.ino, range.first / BLOCK_PAGES,
                              last / BLOCK_PAGES, STAMP_MAX, note_block, p);
    return err != OK || p->busy ? err : extents_scan(store, &range, note_extent, p);
}

static struct source *source_of(struct plan *p, uint64_t chunk)
{
    for (uint32_t i = p->source_count; i-- > 0;)
        if (p->sources[i].chunk == chunk)
            return &p->sources[i];
    return NULL;
}

/* DF3 */
static bool is_held(struct chunk_keeper *k, uint64_t chunk)
{
    struct stamp born = {.time = chunk}, now = {.time = k->options.owner->new_id(k->options.ctx)};
    return store_keeps(k->options.store, key_extent(0, 0).kind, born, now);
}

static void add_source(struct plan *p, uint64_t chunk)
{
    struct chunk_keeper *k = p->keeper;
    struct source *source = &p->sources[p->source_count++];
    struct chunk_record record;
    *source = (struct source){.chunk = chunk};
    p->busy |= loans_use(k, chunk) || migrate_uses(k, chunk);
    if (chunk_record_get(k->options.store, chunk, &record) != OK ||
        record.live > record.length / PAGE_BYTES)
        return;
    if (health_is_unreadable(k, &record) || is_held(k, chunk)) {
        sweep_later(k);
        return;
    }
    source->live = record.live;
    p->around.first = record.first_page < p->around.first ? record.first_page : p->around.first;
    p->around.last = record.last_page > p->around.last ? record.last_page : p->around.last;
}

static bool count_own(void *ctx, const struct extent *extent, struct stamp stamp)
{
    struct plan *p = ctx;
    struct source *source = source_of(p, extent->chunk);
    (void)stamp;
    if (source)
        source->own += extent->pages;
    return ++p->counted < COUNTED_MOST;
}

/* DF3. No other file shares a chunk whose live pages are all found in this one (X2). */
static enum err find_sources(struct plan *p)
{
    for (const struct run *run = p->runs; run < p->runs + p->run_count; run++) {
        if (run->extent.pages >= p->keeper->options.site.limits.small_pages ||
            source_of(p, run->extent.chunk))
            continue;
        if (p->source_count < SOURCES_MOST)
            add_source(p, run->extent.chunk);
    }
    return extents_scan(p->keeper->options.store, &p->around, count_own, p);
}

static void choose_runs(struct plan *p)
{
    const struct chunk_limits *limits = &p->keeper->options.site.limits;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < p->run_count; i++) {
        const struct run run = p->runs[i];
        struct source *source = source_of(p, run.extent.chunk);
        if (!source)
            continue;
        if (!source->live || source->own != source->live ||
            run.extent.pages >= limits->small_pages ||
            p->pages + run.extent.pages > limits->chunk_pages) {
            source->remains = true;
            continue;
        }
        p->joints += kept && extent_end(&p->runs[kept - 1].extent) == run.extent.first;
        p->pages += run.extent.pages;
        p->runs[kept++] = run;
    }
    p->run_count = kept;
}

/* DF2. The new chunk takes the place of one of the old. */
static bool is_worthwhile(const struct plan *p)
{
    int64_t chunks = -1;
    for (uint32_t i = 0; i < p->source_count; i++)
        chunks += !p->sources[i].remains;
    int64_t worth = (chunks * EXTENT_SHARE + p->joints) *
                    p->keeper->options.site.limits.small_pages / EXTENT_SHARE;
    return p->pages && p->pages <= worth;
}

static void look_at(struct chunk_keeper *k, struct defrag_region region)
{
    struct plan p = {.keeper = k, .region = region};
    bool begins = false;
    if (survey(&p) == OK && p.run_count > 1 && find_sources(&p) == OK) {
        choose_runs(&p);
        begins = !p.busy && is_worthwhile(&p);
    }
    if (begins)
        migrate_defragment(k, p.runs, p.run_count);
    if (p.busy || begins) /* the job may fail, or leave some chunks for the next */
        defrag_note(k, region.ino, region.first);
    free(p.runs);
}

void defrag_tick(struct chunk_keeper *k)
{
    struct defrag *d = &k->defrag;
    uint64_t now = keeper_now(k);
    if (k->replica_away || k->holds) /* K10; K7 would keep the old chunks */
        return;
    if (k->options.site.limits.small_pages && keeper_fills(k))
        sweep(k);
    for (uint32_t i = d->count, looked = 0; i-- > 0 && looked < STEP;) {
        const struct defrag_region region = d->regions[i];
        if (now < region.due_ns)
            continue;
        if (!keeper_acts(k) || !migrate_has_spare_job(k))
            return;
        d->regions[i] = d->regions[--d->count];
        look_at(k, region);
        looked++;
    }
}

/* --- its commit --- */

static void punch(struct chunk_writes *holes, const struct extent *extent)
{
    for (uint64_t page = extent->first, end = extent_end(extent); page < end;) {
        uint32_t in = (uint32_t)(page % BLOCK_PAGES);
        uint32_t pages = BLOCK_PAGES - in < end - page ? BLOCK_PAGES - in : (uint32_t)(end - page);
        chunk_writes_add(holes, (struct write){.action = WRITE_PUNCH,
                                               .key = key_block(extent->ino, page / BLOCK_PAGES),
                                               .first_page = in,
                                               .pages = pages});
        page += pages;
    }
}

static int by_key(const void *key, const void *write)
{
    return object_key_compare(key, &((const struct write *)write)->key);
}

/* A write set has one write for a key, so a new extent replaces the last of its old ones. */
enum err defrag_cut_old(struct store *store, struct chunk_writes *writes)
{
    const size_t count = writes->set.count;
    struct chunk_writes holes = {.arena = writes->arena};
    struct write_set cuts = {0};
    for (size_t i = 0; i < count; i++) {
        const struct write *write = &writes->set.items[i];
        struct extent extent;
        enum err decoded = extent_decode(&write->key, write->value, &extent);
        INVARIANT(decoded == OK);
        punch(&holes, &extent);
    }
    enum err err = chunk_account(store, &holes.set, writes->arena, &cuts);
    for (size_t i = 0; i < cuts.count && err == OK; i++) {
        const struct write *cut = &cuts.items[i];
        if (bsearch(&cut->key, writes->set.items, count, sizeof *cut, by_key))
            INVARIANT(cut->action == WRITE_DELETE);
        else
            chunk_writes_add(writes, *cut);
    }
    return err;
}
