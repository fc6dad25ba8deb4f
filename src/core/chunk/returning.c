/* SPDX-License-Identifier: MIT
 *
 * returning.c: see returning.h. A pass walks over all extents, and hands them to batches. Passes
 * follow each other until the records count no live page, so a batch may fail or leave pages out.
 */
#include "core/chunk/returning.h"

#include <stdlib.h>

#include "core/chunk/private.h"
#include "core/fs/call.h"
#include "core/store/replicate.h"

#define BATCHES     4u
#define BATCH_PAGES 256u /* of one commit, as of a client's largest write */
#define IDLE_FOR    15u  /* failover times between two counts, while no file has an extent */

struct page_source {
    uint64_t chunk; /* 0: no extent has the page */
    uint32_t offset;
};

enum batch_state { BATCH_FREE, BATCH_READING, BATCH_READ };

/* Whole blocks of one file. */
struct batch {
    struct chunk_keeper *keeper;
    enum batch_state state;
    bool given_up; /* while READING */
    uint64_t ino, first;
    uint64_t read_ns;
    struct page_source sources[BATCH_PAGES];
    struct store_range ranges[BATCH_PAGES];
    struct store_read read;
    uint8_t *buffer; /* has a place for each page */
};

struct progress {
    bool walks;
    struct object_key next; /* of the pass */
    uint64_t walk_ns;       /* the next pass does not begin before */
    bool fails, failed;     /* a read has, in this pass; in the one before */
    uint64_t commits;
    bool counts, counted;
    struct chunk_tally counting, left;
    uint64_t began_ns, count_ns; /* of this count; of the next, unless something changes */
    uint64_t changes;            /* when this count began */
    struct stamp emptied;        /* RL4: the state without records; ZERO: there is none yet */
};

struct returning {
    struct batch batches[BATCHES];
    struct progress progress;
};

static uint32_t batch_pages(const struct chunk_keeper *k)
{
    uint32_t pages = k->options.site.limits.chunk_pages;
    return pages < BATCH_PAGES ? pages - pages % BLOCK_PAGES : BATCH_PAGES;
}

/* RL3 */
static const char *obstacle_of(const struct chunk_keeper *k)
{
    if (k->holds)
        return "the volume was rescued, and is not released yet";
    if (k->replica_away)
        return "a replica is down";
    return k->options.owner->is_short(k->options.ctx) ? "a replica's disk is full" : NULL;
}

/* --- a batch --- */

static void batch_end(struct batch *batch)
{
    free(batch->buffer);
    batch->buffer = NULL;
    batch->given_up = false;
    batch->state = BATCH_FREE;
}

struct locating {
    uint64_t first, end;
    struct page_source *sources;
};

static bool note_sources(void *ctx, const struct extent *extent, struct stamp stamp)
{
    const struct locating *l = ctx;
    uint64_t page = extent->first > l->first ? extent->first : l->first;
    (void)stamp;
    for (; page < extent_end(extent) && page < l->end; page++)
        l->sources[page - l->first] = (struct page_source){
            extent->chunk, extent->offset + (uint32_t)(page - extent->first) * PAGE_BYTES};
    return true;
}

static enum err locate(const struct batch *batch, struct page_source sources[BATCH_PAGES])
{
    struct locating l = {batch->first, batch->first + batch_pages(batch->keeper), sources};
    const struct extent_range range = {batch->ino, l.first, l.end - 1, STAMP_MAX};
    for (uint32_t i = 0; i < BATCH_PAGES; i++)
        sources[i] = (struct page_source){0};
    return extents_scan(batch->keeper->options.store, &range, note_sources, &l);
}

/* Gives the batch a range for each run of pages with sources in one block. Returns their number. */
static uint32_t make_ranges(struct batch *batch)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < BATCH_PAGES; i++) {
        if (!batch->sources[i].chunk)
            continue;
        if (i % BLOCK_PAGES == 0 || !batch->sources[i - 1].chunk)
            batch->ranges[count++] = (struct store_range){
                .block = key_block(batch->ino, (batch->first + i) / BLOCK_PAGES),
                .offset = i % BLOCK_PAGES * PAGE_BYTES,
                .into = batch->buffer + (size_t)i * PAGE_BYTES};
        batch->ranges[count - 1].length += PAGE_BYTES;
    }
    return count;
}

static void read_ended(struct batch *batch)
{
    if (batch->given_up || batch->read.err != OK) {
        batch->keeper->returning->progress.fails |= !batch->given_up;
        batch_end(batch);
        return;
    }
    batch->state = BATCH_READ;
    batch->read_ns = keeper_now(batch->keeper);
}

static void read_done(struct store_read *read)
{
    struct batch *batch = OWNER(read, struct batch, read);
    keeper_wake(batch->keeper);
    read_ended(batch);
}

/* The sources are looked up in the turn of the loop in which the read begins (D2). */
static void batch_begin(struct batch *batch)
{
    struct chunk_keeper *k = batch->keeper;
    INVARIANT(batch->state == BATCH_FREE && batch->first % BLOCK_PAGES == 0);
    batch->state = BATCH_READING;
    batch->buffer = allocated(malloc((size_t)batch_pages(k) * PAGE_BYTES));
    batch->read = (struct store_read){.at = STAMP_MAX, .ranges = batch->ranges, .done = read_done};
    batch->read.err = locate(batch, batch->sources);
    batch->read.count = make_ranges(batch);
    if (batch->read.err != OK || chunk_read(k->options.store, &batch->read, false))
        read_ended(batch);
}

/* RL2. The stamps of extents would not tell: other batches cut the same ones. */
static enum err drop_changed(struct batch *batch)
{
    struct page_source now[BATCH_PAGES];
    enum err err = locate(batch, now);
    for (uint32_t i = 0; i < BATCH_PAGES; i++)
        if (now[i].chunk != batch->sources[i].chunk || now[i].offset != batch->sources[i].offset)
            batch->sources[i].chunk = 0;
    return err;
}

static enum err write_back(struct batch *batch)
{
    struct chunk_keeper *k = batch->keeper;
    struct chunk_writes pages = keeper_writes(k);
    struct write_set all;
    enum err err = drop_changed(batch);
    uint32_t count = make_ranges(batch);
    if (err != OK || !count)
        return err;
    for (const struct store_range *range = batch->ranges; range < batch->ranges + count; range++)
        chunk_writes_add(&pages, (struct write){.action = WRITE_PAGES,
                                                .key = range->block,
                                                .value = {range->into, range->length},
                                                .first_page = range->offset / PAGE_BYTES,
                                                .pages = range->length / PAGE_BYTES});
    err = chunk_account(k->options.store, &pages.set, pages.arena, &all);
    if (err == OK)
        err = k->options.owner->commit(k->options.ctx, &all);
    k->returning->progress.commits += err == OK;
    return err;
}

/* The keeper's commits could take the space that is held back for deletions, so it asks first. */
static void try_commit(struct batch *batch)
{
    struct chunk_keeper *k = batch->keeper;
    uint64_t bytes = (uint64_t)batch_pages(k) * (PAGE_BYTES + PAGE_BYTES / 8);
    bool may = !obstacle_of(k) && store_space(k->options.store, bytes, false) == SPACE_THERE &&
               !k->options.owner->is_locked(k->options.ctx, batch->ino);
    if ((may && write_back(batch) != ERR_AGAIN) ||
        keeper_now(k) - batch->read_ns > k->options.failover_ns)
        batch_end(batch);
}

/* --- the pass --- */

struct finding {
    bool found, ended;
    struct extent extent;
};

/* An extent that cannot be decoded is for the structural check to report. */
static bool find_extent(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct finding *f = ctx;
    f->ended = !object_is_extent(key);
    f->found = !f->ended && extent_decode(key, version->value, &f->extent) == OK;
    return false;
}

/* Gives the batch the next blocks that have extents, if one step finds them. */
static void walk_on(struct chunk_keeper *k, struct batch *batch)
{
    struct progress *p = &k->returning->progress;
    struct store_walk walk = {.from = p->next, .at = STAMP_MAX, .most = 1, .brief = true};
    struct finding f = {.found = false};
    enum err err = store_walk(k->options.store, &walk, find_extent, &f);
    if (err != OK || !f.found) {
        p->next = walk.next;
        p->walks = err == OK && walk.more && !f.ended && object_is_extent(&walk.next);
        p->walk_ns = keeper_now(k) + k->options.failover_ns;
        return;
    }
    uint64_t first = f.extent.first - f.extent.first % BLOCK_PAGES;
    bool continues = key_extent(f.extent.ino, 0).ino == p->next.ino && p->next.sub > first;
    batch->keeper = k;
    batch->ino = f.extent.ino;
    batch->first = continues ? p->next.sub - p->next.sub % BLOCK_PAGES : first;
    p->next = key_extent(batch->ino, batch->first + batch_pages(k));
    batch_begin(batch);
}

bool returning_advance(struct chunk_keeper *k)
{
    bool waits = false;
    if (!k->returns)
        return false;
    struct returning *r = k->returning;
    for (struct batch *batch = r->batches; batch < r->batches + BATCHES; batch++) {
        if (batch->state == BATCH_READ && keeper_acts(k))
            try_commit(batch);
        bool walks = r->progress.walks && keeper_acts(k) && !obstacle_of(k);
        if (batch->state == BATCH_FREE && walks)
            walk_on(k, batch);
        waits |= batch->state == BATCH_READ || (batch->state == BATCH_FREE && walks);
    }
    return waits;
}

static void begin_pass(struct chunk_keeper *k)
{
    struct progress *p = &k->returning->progress;
    for (uint32_t i = 0; i < BATCHES; i++)
        if (k->returning->batches[i].state != BATCH_FREE)
            return;
    p->walks = true;
    p->next = key_extent(0, 0);
    p->failed = p->fails;
    p->fails = false;
}

/* --- what is left --- */

static bool tally_one(struct chunk_keeper *k, const struct chunk_record *record, void *ctx)
{
    struct chunk_tally *tally = ctx;
    (void)k;
    tally->records++;
    tally->bytes += record->length;
    tally->live_bytes += (uint64_t)record->live * PAGE_BYTES;
    return true;
}

bool chunk_keeper_tally(struct chunk_keeper *k, struct chunk_tally *tally)
{
    struct record_scan scan = {.runs = true, .from = tally->from};
    bool complete = record_scan_step(k, &scan, tally_one, tally);
    tally->from = scan.from;
    return complete;
}

static void count(struct chunk_keeper *k)
{
    struct progress *p = &k->returning->progress;
    uint64_t now = keeper_now(k), changes = p->commits + k->status.collected;
    if (!p->counts && (now >= p->count_ns || changes != p->changes)) {
        p->counts = true;
        p->counting = (struct chunk_tally){0};
        p->began_ns = now;
        p->changes = changes;
    }
    if (!p->counts || !chunk_keeper_tally(k, &p->counting))
        return;
    p->counts = false;
    p->counted = true;
    p->left = p->counting;
    p->count_ns =
        now + (now - p->began_ns) + (p->left.live_bytes ? 1 : IDLE_FOR) * k->options.failover_ns;
}

static bool note_record(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    (void)key;
    (void)version;
    *(bool *)ctx = true;
    return false;
}

enum err chunks_remain(struct store *store, bool *remain)
{
    *remain = false;
    if (!store_has_chunks(store))
        return OK;
    return store_scan(store, OBJECT_SESSION, CHUNK_RECORD_INO, 0, UINT64_MAX, STAMP_MAX,
                      note_record, remain);
}

/* RL4. No record is made afterwards (RL1). */
static void note_emptied(struct chunk_keeper *k)
{
    bool remain;
    if (chunks_remain(k->options.store, &remain) != OK || remain)
        return;
    k->returning->progress.emptied = store_last_stamp(k->options.store);
    for (uint32_t i = 0; i < k->client.peer_count; i++)
        k->client.peers[i].inventory_ns = 0;
    cold_list_again(k->cold);
}

void returning_tick(struct chunk_keeper *k)
{
    if (!k->returns)
        return;
    struct progress *p = &k->returning->progress;
    count(k);
    if (p->left.live_bytes && !p->walks && keeper_now(k) >= p->walk_ns)
        begin_pass(k);
    if (p->counted && !p->left.records && !p->emptied.time)
        note_emptied(k);
}

static bool are_disks_clean(const struct chunk_keeper *k)
{
    const struct collector *c = &k->collector;
    for (uint32_t i = 0; i < k->client.peer_count; i++) {
        const struct chunk_peer *peer = &k->client.peers[i];
        if (peer->eligible && peer->reach != DISK_LOST &&
            (peer->reach != DISK_UP || !peer->inventory_ns))
            return false;
    }
    return k->copies && !c->count && !c->deletion.active && !c->listing.active && !c->shard;
}

bool chunk_keeper_has_returned(const struct chunk_keeper *k)
{
    if (!k->returns || !keeper_acts(k) || k->holds)
        return false;
    struct stamp emptied = k->returning->progress.emptied;
    if (!emptied.time || !keeper_is_stable(k, emptied))
        return false;
    return !store_has_chunks(k->options.store) ||
           (are_disks_clean(k) && !cold_is_listing(k->cold) && !cold_store_failure(k->cold));
}

bool chunk_keeper_return(const struct chunk_keeper *k, struct chunk_return *out)
{
    if (!k->returns || k->options.owner->reign(k->options.ctx) != k->reign)
        return false;
    const struct progress *p = &k->returning->progress;
    *out = (struct chunk_return){.counted = p->counted, .left = p->left};
    if (p->left.live_bytes || k->holds)
        out->obstacle = obstacle_of(k);
    if (p->left.live_bytes && !out->obstacle && (p->fails || p->failed))
        out->obstacle = "some chunks cannot be read";
    return true;
}

/* --- beginning and ending --- */

void returning_follow(struct chunk_keeper *k, bool returns)
{
    if (returns == k->returns)
        return;
    k->returns = returns;
    if (!k->returning)
        k->returning = zalloc(sizeof *k->returning);
    struct returning *r = k->returning;
    r->progress = (struct progress){.walks = false};
    for (struct batch *batch = r->batches; batch < r->batches + BATCHES; batch++) {
        if (batch->state == BATCH_READING)
            batch->given_up = true;
        else
            batch_end(batch);
    }
    migrate_give_up(k); /* RL1 */
    defrag_end(k);
    queue_clear(&k->queue);
    queue_sweep_again(&k->queue);
}

void returning_free(struct chunk_keeper *k)
{
    for (uint32_t i = 0; k->returning && i < BATCHES; i++)
        batch_end(&k->returning->batches[i]);
    free(k->returning);
}
