/* SPDX-License-Identifier: MIT
 *
 * listings.c: see listings.h.
 *
 * A *caching* descriptor (FOPEN_CACHE_DIR) copies the entries that it reads into the directory's
 * pages. Once a READDIR has reported the end, such descriptors read from there, unless a page is
 * missing. The kernel checks the directory's attributes before each pass, but compares only the
 * modification time, which a program can restore. So the mount compares versions (pages.h).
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
#include "io/fuse/listings.h"

#include "core/base/assert.h"
#include "core/client/refs.h"
#include "io/fuse/private.h"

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

static uint64_t now_ns(const struct mount *mount)
{
    return mount->env->ops->mono_ns(mount->env);
}

static struct listing *find(const struct mount *mount, uint64_t ino)
{
    return hash_find(&mount->listings.directories, shape, &ino);
}

static void sweep(struct mount *mount)
{
    struct hash_table *table = &mount->listings.directories;
    const uint64_t now = now_ns(mount);
    for (uint32_t i = table->count; i-- > 0;) {
        const struct listing listing = ((const struct listing *)table->entries)[i];
        if (!listing.opens && now >= listing.until)
            hash_remove(table, shape, &listing.ino);
    }
    mount->listings.sweep_at = 2 * table->count;
}

/* --- opening and closing --- */

/* LI2. Without a caching descriptor nobody holds the lock of a page, so the loop may drop them. */
static struct listing *begin(struct mount *mount, uint64_t ino, struct ref_note *note)
{
    if (mount->listings.directories.count >= mount->listings.sweep_at + SWEEP_LEAST)
        sweep(mount);
    struct listing *listing = hash_add(&mount->listings.directories, shape, &ino, NULL);
    INVARIANT(listing->opens == 0);
    *listing = (struct listing){.ino = ino, .version = note->version, .state = CURRENT};
    if (note->paged)
        wire_invalidate(mount, ino, 0);
    note->paged = true;
    return listing;
}

/* NULL: the descriptor does not cache. */
static struct listing *listing_to_open(struct mount *mount, uint64_t nodeid)
{
    if (!dentries_allowed(mount, nodeid))
        return NULL;
    struct ref_note *note = agent_note(mount->agent, nodeid);
    struct listing *listing = find(mount, nodeid);
    if (!note->attributes || note->changes)
        return NULL;
    const bool current = listing && listing->state == CURRENT && listing->version == note->version;
    if (listing && listing->opens)
        return current ? listing : NULL;                            /* LI1 */
    return current && note->paged && now_ns(mount) < listing->until /* LI5 */
               ? listing
               : begin(mount, nodeid, note);
}

void listings_open(struct fuse_req *req, uint64_t nodeid, struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    struct listing *listing = listing_to_open(mount, nodeid);
    fi->keep_cache = 1;
    if (listing) {
        listing->opens++;
        fi->cache_readdir = 1;
        fi->fh = OPENED_CACHED;
    }
    if (fuse_reply_open(req, fi) != 0)
        listings_release(mount, nodeid, fi->fh);
}

void listings_release(struct mount *mount, uint64_t nodeid, uint64_t file)
{
    if (!(file & OPENED_CACHED))
        return;
    struct listing *listing = find(mount, nodeid);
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

static bool is_stale(const struct mount *mount, const struct fs_attr *attr)
{
    struct listing *listing = S_ISDIR(attr->mode) ? find(mount, attr->ino) : NULL;
    if (!listing)
        return false;
    const bool unproven = /* LI6 */
        mount->options.forks && listing->filled && now_ns(mount) >= listing->until;
    return listing->version != attr->ctime || unproven ? outdate(listing) : listing->state == STALE;
}

bool listings_told(struct mount *mount, const struct fs_attr *attr)
{
    struct ref_note *note = S_ISDIR(attr->mode) ? agent_note(mount->agent, attr->ino) : NULL;
    if (note)
        note->version = attr->ctime;
    return !is_stale(mount, attr);
}

bool listings_recall(struct mount *mount, uint64_t ino)
{
    struct listing *listing = find(mount, ino);
    return listing && outdate(listing);
}

void listings_dropped(struct mount *mount, uint64_t ino)
{
    struct listing *listing = find(mount, ino);
    if (listing && listing->state == STALE)
        listing->state = VOID; /* LI4 */
}

/* --- replies --- */

static void dropped(struct call *call)
{
    listings_dropped(call->mount, call->request.op.ino);
    call->request.keep_ns = 0; /* its promise may have run out meanwhile */
    call_reply(call);
}

/* Notes when the first names of a pass time out; true if the reply would complete a listing that
 * is outdated. */
static bool read_on(const struct call *call)
{
    const struct request *request = &call->request;
    struct listing *listing = find(call->mount, request->op.ino);
    INVARIANT(listing != NULL && listing->opens > 0);
    if (request->op.offset == 0 && request->keep_ns > KEPT_MARGIN_NS)
        listing->until = now_ns(call->mount) + request->keep_ns - KEPT_MARGIN_NS;
    return listing->state != CURRENT && request->result.entry_count == 0; /* LI4 */
}

bool listings_hold(struct call *call)
{
    const struct request *request = &call->request;
    const bool fills = request->op.code == FS_READDIR && (call->file & OPENED_CACHED);
    struct listing *listing = fills ? find(call->mount, request->op.ino) : NULL;
    if (listing)
        listing->filled = true;
    if (request->err != OK || call->syncs || call->mount->severed)
        return false;
    const bool waits = fills ? read_on(call)
                             : request->op.code == FS_GETATTR &&
                                   is_stale(call->mount, &request->result.attr); /* LI3 */
    if (waits)
        wire_write_back(call, dropped);
    return waits;
}

void listings_free(struct mount *mount)
{
    hash_free(&mount->listings.directories);
}
