/* SPDX-License-Identifier: MIT
 *
 * listings.c: directory listings that the kernel caches (page-cache = on).
 *
 * A *caching* descriptor (FOPEN_CACHE_DIR) copies the entries that it reads into the directory's
 * pages. Once a READDIR has reported the end, such descriptors read from there, unless a page is
 * missing. The kernel checks the directory's attributes before each pass, but compares only the
 * modification time, which a program can restore. So the mount compares versions.
 *
 * Invariants
 *   LI1  A listing is CURRENT while no entry in it is older than its version, and the kernel has
 *        been told no other version. Only then is a caching descriptor opened.
 *   LI2  A listing begins with no pages, and while no caching descriptor is open.
 *   LI3  A listing that is outdated while such descriptors are open is STALE until its pages are
 *        dropped. Meanwhile the directory's attributes get no timeout, and a GETATTR waits.
 *   LI4  Then it is VOID until they are closed: its pages are dropped again before each reply that
 *        would complete it.
 *   LI5  A listing is read anew when the names that came with it have timed out. One READDIRPLUS
 *        renews many of them, which is cheaper than a LOOKUP for each.
 *   LI6  With options.forks an equal version proves nothing: a late update, or another replica, can
 *        give the same time to other entries. A listing then ends with its first promise. An empty
 *        one needs none: opendir(3) asks for the attributes before the first READDIR.
 */
#include <stdlib.h>

#include "core/client/kernel/kernel_private.h"
#include "core/fs/version.h"

#define SWEEP_LEAST 4096u

enum state { CURRENT, STALE, VOID };

struct listing {
    uint64_t ino;
    int64_t version;
    uint64_t until; /* LI5 */
    uint32_t opens; /* caching descriptors */
    bool filled;    /* a READDIR has put entries into it */
    enum state state;
};
static const struct hash_shape shape = {sizeof(uint64_t), sizeof(struct listing)};

static struct listing *find(const struct kernel_cache *cache, uint64_t ino)
{
    return hash_find(&cache->listings.table, shape, &ino);
}

static void sweep(struct kernel_cache *cache)
{
    struct hash_table *table = &cache->listings.table;
    const uint64_t now = now_ns(cache);
    for (uint32_t i = table->count; i-- > 0;) {
        const struct listing listing = ((const struct listing *)table->entries)[i];
        if (!listing.opens && now >= listing.until)
            hash_remove(table, shape, &listing.ino);
    }
    cache->listings.sweep_at = 2 * table->count;
}

/* --- opening and closing --- */

/* LI2. Without a caching descriptor nobody holds the lock of a page, so the loop may drop them. */
static struct listing *begin(struct kernel_cache *cache, uint64_t ino, struct ref_note *note)
{
    if (cache->listings.table.count >= cache->listings.sweep_at + SWEEP_LEAST)
        sweep(cache);
    struct listing *listing = hash_add(&cache->listings.table, shape, &ino, NULL);
    INVARIANT(listing->opens == 0);
    *listing = (struct listing){.ino = ino, .version = note->version, .state = CURRENT};
    if (note->paged)
        cache->ops->invalidate(cache, (struct kernel_invalidation){.ino = ino, .listing = true});
    note->paged = true;
    return listing;
}

/* NULL: the descriptor does not cache. */
static struct listing *listing_to_open(struct kernel_cache *cache, uint64_t nodeid)
{
    if (!dentries_allowed(cache, nodeid))
        return NULL;
    struct ref_note *note = agent_note(cache->agent, nodeid);
    struct listing *listing = find(cache, nodeid);
    if (!note->attributes || note->changes)
        return NULL;
    const bool current = listing && listing->state == CURRENT && listing->version == note->version;
    if (listing && listing->opens)
        return current ? listing : NULL;                            /* LI1 */
    return current && note->paged && now_ns(cache) < listing->until /* LI5 */
               ? listing
               : begin(cache, nodeid, note);
}

bool kernel_open_listing(struct kernel_cache *cache, uint64_t nodeid)
{
    struct listing *listing = listing_to_open(cache, nodeid);
    if (listing)
        listing->opens++;
    return listing != NULL;
}

void kernel_inherit_listing(struct kernel_cache *cache, uint64_t nodeid)
{
    struct listing *listing = hash_add(&cache->listings.table, shape, &nodeid, NULL);
    listing->opens++;
    listing->state = STALE; /* LI3 */
}

void kernel_release_listing(struct kernel_cache *cache, uint64_t nodeid)
{
    struct listing *listing = find(cache, nodeid);
    INVARIANT(listing != NULL && listing->opens > 0);
    if (--listing->opens == 0 && listing->state == STALE)
        listing->state = VOID;
}

/* --- outdating --- */

/* LI3. True: it is stale. */
static bool outdate(struct listing *listing)
{
    if (listing->state == CURRENT)
        listing->state = listing->opens ? STALE : VOID;
    return listing->state == STALE;
}

static bool is_stale(const struct kernel_cache *cache, const struct fs_attr *attr)
{
    struct listing *listing = S_ISDIR(attr->mode) ? find(cache, attr->ino) : NULL;
    if (!listing)
        return false;
    const bool unproven = /* LI6 */
        cache->options.forks && listing->filled && now_ns(cache) >= listing->until;
    return listing->version != fs_version_tag(attr) || unproven ? outdate(listing)
                                                                : listing->state == STALE;
}

bool listings_told(struct kernel_cache *cache, const struct fs_attr *attr)
{
    struct ref_note *note = S_ISDIR(attr->mode) ? agent_note(cache->agent, attr->ino) : NULL;
    if (note)
        pages_note_version(cache, note, attr);
    return !is_stale(cache, attr);
}

bool listings_recall(struct kernel_cache *cache, uint64_t ino)
{
    struct listing *listing = find(cache, ino);
    return listing && outdate(listing);
}

void listings_dropped(struct kernel_cache *cache, uint64_t ino)
{
    struct listing *listing = find(cache, ino);
    if (listing && listing->state == STALE)
        listing->state = VOID; /* LI4 */
}

/* --- replies --- */

struct dropping {
    struct kernel_batch batch;
    struct kernel_invalidation item;
    struct kernel_call *call;
};

static void dropped(struct kernel_batch *batch)
{
    struct dropping *dropping = OWNER(batch, struct dropping, batch);
    struct kernel_call *call = dropping->call;
    free(dropping);
    listings_dropped(call->cache, call->request->op.ino);
    call->request->keep_ns = 0; /* its promise may have run out meanwhile */
    call->cache->ops->resume(call);
}

static void drop(struct kernel_call *call)
{
    struct dropping *dropping = allocated(malloc(sizeof *dropping));
    dropping->call = call;
    dropping->item = (struct kernel_invalidation){.ino = call->request->op.ino, .listing = true};
    dropping->batch = (struct kernel_batch){&dropping->item, 1, dropped};
    call->cache->ops->start_batch(call->cache, &dropping->batch);
}

/* Notes when the first names of a pass time out; true if the reply would complete a listing that
 * is outdated. */
static bool read_on(const struct kernel_call *call)
{
    const struct request *request = call->request;
    struct listing *listing = find(call->cache, request->op.ino);
    INVARIANT(listing != NULL && listing->opens > 0);
    if (request->op.offset == 0 && request->keep_ns > KERNEL_MARGIN_NS)
        listing->until = now_ns(call->cache) + request->keep_ns - KERNEL_MARGIN_NS;
    return listing->state != CURRENT && request->result.entry_count == 0; /* LI4 */
}

bool listings_hold(struct kernel_call *call)
{
    const struct request *request = call->request;
    const bool fills = request->op.code == FS_READDIR && call->cached;
    struct listing *listing = fills ? find(call->cache, request->op.ino) : NULL;
    if (listing)
        listing->filled = true;
    if (request->err != OK || call->cache->severed)
        return false;
    const bool waits = fills ? read_on(call)
                             : request->op.code == FS_GETATTR &&
                                   is_stale(call->cache, &request->result.attr); /* LI3 */
    if (waits)
        drop(call);
    return waits;
}
