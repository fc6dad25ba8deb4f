/* SPDX-License-Identifier: MIT
 *
 * cache.c: a table of inodes, each with its objects in order, and a list of them by use.
 */
#include "core/client/cache/cache.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/inode.h"
#include "core/wire/message.h"

#define STEP_MOST   (4u << 20) /* bytes below the limit to which a full cache shrinks */
#define DROPS_LEAST 32768u

static int object_order(const struct cached_object *a, const struct cached_object *b)
{
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    return a->sub < b->sub ? -1 : a->sub > b->sub;
}

RB_PROTOTYPE(cached_objects, cached_object, link, object_order)
RB_GENERATE(cached_objects, cached_object, link, object_order)

/* --- inodes --- */

struct by_ino {
    uint64_t ino;
    struct cached *inode;
};
static const struct hash_shape by_ino = {sizeof(uint64_t), sizeof(struct by_ino)};

static void list_add(struct cache *cache, struct cached *inode)
{
    inode->newer = NULL;
    inode->older = cache->newest;
    if (cache->newest)
        cache->newest->newer = inode;
    else
        cache->oldest = inode;
    cache->newest = inode;
}

static void list_remove(struct cache *cache, struct cached *inode)
{
    if (inode->older)
        inode->older->newer = inode->newer;
    else
        cache->oldest = inode->newer;
    if (inode->newer)
        inode->newer->older = inode->older;
    else
        cache->newest = inode->older;
}

static void use(struct cache *cache, struct cached *inode)
{
    if (cache->newest == inode)
        return;
    list_remove(cache, inode);
    list_add(cache, inode);
}

static struct cached *find(const struct cache *cache, uint64_t ino)
{
    const struct by_ino *entry = hash_find(&cache->inodes, by_ino, &ino);
    return entry ? entry->inode : NULL;
}

static struct cached *need(struct cache *cache, uint64_t ino)
{
    struct by_ino *entry = hash_add(&cache->inodes, by_ino, &ino, NULL);
    if (entry->inode)
        return entry->inode;
    struct cached *inode = entry->inode = zalloc(sizeof *inode);
    inode->ino = ino;
    inode->after = cache->after;
    inode->ranges = inode->few;
    inode->range_room = CACHE_RANGES;
    inode->bytes = sizeof *inode;
    cache->bytes += inode->bytes;
    list_add(cache, inode);
    return inode;
}

static void empty(struct cache *cache, struct cached *inode)
{
    struct cached_object *object;
    while ((object = RB_ROOT(&inode->others))) {
        RB_REMOVE(cached_objects, &inode->others, object);
        free(object);
    }
    free(inode->inode);
    inode->inode = NULL;
    free(inode->header);
    inode->header = NULL;
    inode->header_len = 0;
    if (inode->ranges != inode->few)
        free(inode->ranges);
    inode->ranges = inode->few;
    inode->range_room = CACHE_RANGES;
    inode->range_count = 0;
    inode->ours = false;
    inode->token = STAMP_ZERO;
    cache->bytes -= inode->bytes - sizeof *inode;
    inode->bytes = sizeof *inode;
}

static void take_out(struct cache *cache, struct cached *inode)
{
    empty(cache, inode);
    hash_remove(&cache->inodes, by_ino, &inode->ino);
    list_remove(cache, inode);
    cache->bytes -= inode->bytes;
    free(inode);
}

void cache_init(struct cache *cache, size_t limit)
{
    *cache = (struct cache){.limit = limit};
}

void cache_free(struct cache *cache)
{
    while (cache->oldest)
        take_out(cache, cache->oldest);
    hash_free(&cache->inodes);
    memory_report(&cache->memory, 0, 0);
    *cache = (struct cache){0};
}

static bool is_vacant(const struct cached *inode)
{
    return inode->bytes == sizeof *inode && !inode->range_count && !inode->ours && !inode->doubts &&
           !inode->ahead;
}

/* K4. They are here only for K2, and deleted files would fill the whole budget. */
static void remove_dropped(struct cache *cache, uint64_t now)
{
    cache->drops = 0;
    cache->after = now;
    for (struct cached *inode = cache->oldest, *next; inode; inode = next) {
        next = inode->newer;
        if (is_vacant(inode))
            take_out(cache, inode);
    }
}

void cache_shrink(struct cache *cache, uint64_t now)
{
    if (cache->drops > DROPS_LEAST && cache->drops > cache->inodes.count / 2)
        remove_dropped(cache, now);
    const uint64_t limit = memory_report(&cache->memory, cache->bytes, cache->limit);
    const uint64_t step = limit / 8 < STEP_MOST ? limit / 8 : STEP_MOST;
    struct cached *inode = cache->oldest;
    if (cache->bytes <= limit)
        return;
    MARK(cache_full);
    cache->after = now;
    while (inode && cache->bytes > limit - step) {
        struct cached *next = inode->newer;
        if (!inode->doubts && !inode->ahead)
            take_out(cache, inode);
        inode = next;
    }
}

void cache_drop(struct cache *cache, uint64_t ino, uint64_t now)
{
    struct cached *inode = need(cache, ino);
    empty(cache, inode);
    inode->after = now;
    cache->drops++;
}

void cache_clear(struct cache *cache, uint64_t now)
{
    struct cached *inode = cache->oldest;
    cache->after = now;
    while (inode) {
        struct cached *next = inode->newer;
        if (inode->doubts || inode->ahead) {
            empty(cache, inode);
            inode->after = now;
        } else {
            take_out(cache, inode);
        }
        inode = next;
    }
}

bool cache_is_kept_since(const struct cache *cache, uint64_t ino, uint64_t order)
{
    const struct cached *inode = find(cache, ino);
    return inode && order > inode->after;
}

/* --- doubts --- */

void cache_doubt(struct cache *cache, uint64_t ino)
{
    need(cache, ino)->doubts++;
}

void cache_trust(struct cache *cache, uint64_t ino)
{
    struct cached *inode = find(cache, ino);
    INVARIANT(inode != NULL && inode->doubts > 0);
    inode->doubts--;
}

bool cache_in_doubt(const struct cache *cache, uint64_t ino)
{
    const struct cached *inode = find(cache, ino);
    return inode && inode->doubts > 0;
}

/* --- tokens of open files --- */

struct stamp cache_token(const struct cache *cache, uint64_t ino)
{
    const struct cached *inode = find(cache, ino);
    return inode ? inode->token : STAMP_ZERO;
}

void cache_set_token(struct cache *cache, uint64_t ino, struct stamp token)
{
    struct cached *inode = find(cache, ino);
    if (inode && inode->inode)
        inode->token = token;
}

/* --- taking --- */

static struct cached_object *find_object(struct cached *inode, uint8_t kind, uint64_t sub)
{
    struct cached_object key = {.kind = kind, .sub = sub};
    if (kind == OBJECT_INODE)
        return inode->inode;
    return RB_FIND(cached_objects, &inode->others, &key);
}

static struct cached_object *new_object(struct cached *inode, const struct ws_found *from)
{
    uint32_t room = (uint32_t)from->version.value.len;
    struct cached_object *object = malloc(sizeof *object + room);
    INVARIANT(object != NULL);
    *object = (struct cached_object){.kind = from->key.kind, .sub = from->key.sub, .room = room};
    if (object->kind == OBJECT_INODE)
        inode->inode = object;
    else
        RB_INSERT(cached_objects, &inode->others, object);
    return object;
}

static void remove_object(struct cached *inode, struct cached_object *object)
{
    if (object->kind == OBJECT_INODE)
        inode->inode = NULL;
    else
        RB_REMOVE(cached_objects, &inode->others, object);
    free(object);
}

static enum cache_taken put_object(struct cached *inode, const struct ws_found *from)
{
    const struct object_version *version = &from->version;
    struct cached_object *object = find_object(inode, from->key.kind, from->key.sub);
    if (object && stamp_compare(version->stamp, object->stamp) < 0)
        return CACHE_OLDER;
    if (object && object->room < version->value.len) {
        inode->bytes -= sizeof *object + object->room;
        remove_object(inode, object);
        object = NULL;
    }
    if (!object) {
        object = new_object(inode, from);
        inode->bytes += sizeof *object + object->room;
    }
    object->stamp = version->stamp;
    object->present = version->present;
    object->pages = version->pages;
    object->length = (uint32_t)version->value.len;
    if (object->length)
        memcpy(object->value, version->value.data, object->length);
    return CACHE_TAKEN;
}

enum cache_taken cache_take(struct cache *cache, const struct ws_found *found, uint64_t order)
{
    struct cached *inode = need(cache, found->key.ino);
    if (order <= inode->after && !MUTANT(late_supply_taken))
        return CACHE_REFUSED;
    cache->bytes -= inode->bytes;
    enum cache_taken taken = put_object(inode, found);
    cache->bytes += inode->bytes;
    use(cache, inode);
    return taken;
}

void cache_fill(struct cache *cache, const struct ws_found *found, uint64_t order)
{
    struct cached *inode = need(cache, found->key.ino);
    if (!find_object(inode, found->key.kind, found->key.sub))
        cache_take(cache, found, order);
}

static bool adjoin(const struct cached_range *a, const struct cached_range *b)
{
    return a->kind == b->kind && (a->from <= b->to || a->from == b->to + 1) &&
           (b->from <= a->to || b->from == a->to + 1);
}

/* Without room the last range is forgotten, and will be asked for again. */
static void add_range(struct cache *cache, struct cached *inode, struct cached_range range)
{
    if (inode->range_count == inode->range_room && range.kind == OBJECT_BLOCK &&
        inode->range_room < CACHE_BLOCK_RANGES) {
        const size_t size = sizeof range * inode->range_room;
        struct cached_range *larger = memcpy(allocated(malloc(2 * size)), inode->ranges, size);
        if (inode->ranges != inode->few)
            free(inode->ranges);
        inode->ranges = larger;
        inode->range_room *= 2;
        inode->bytes += size;
        cache->bytes += size;
    }
    inode->range_count -= inode->range_count == inode->range_room;
    inode->ranges[inode->range_count++] = range;
}

void cache_take_range(struct cache *cache, const struct ws_range *range, uint64_t order)
{
    struct cached *inode = need(cache, range->ino);
    struct cached_range all = {range->from, range->to, range->kind};
    uint32_t kept = 0;
    if (order <= inode->after)
        return;
    for (uint32_t i = 0; i < inode->range_count; i++) {
        struct cached_range *r = &inode->ranges[i];
        if (adjoin(r, &all)) {
            all.from = r->from < all.from ? r->from : all.from;
            all.to = r->to > all.to ? r->to : all.to;
        } else {
            inode->ranges[kept++] = *r;
        }
    }
    inode->range_count = kept;
    add_range(cache, inode, all);
}

/* --- changes that are answered here --- */

static void own(const struct cache *cache, struct cached *inode, uint64_t order)
{
    if (!inode->ours || inode->used < cache->owned_from)
        inode->unexecuted = false;
    if (!inode->ours || inode->used < order)
        inode->used = order;
    inode->ours = true;
}

void cache_own(struct cache *cache, uint64_t ino, uint64_t order)
{
    own(cache, need(cache, ino), order);
}

void cache_own_since(struct cache *cache, uint64_t ino, uint64_t order)
{
    struct cached *inode = find(cache, ino);
    if (inode && inode->inode && order > inode->after)
        own(cache, inode, order);
}

bool cache_was_used_as_ours(const struct cache *cache, uint64_t ino, uint64_t from_order)
{
    const struct cached *inode = find(cache, ino);
    return inode && inode->ours && inode->used >= from_order && !inode->doubts;
}

bool cache_is_ours(const struct cache *cache, uint64_t ino)
{
    return cache_was_used_as_ours(cache, ino, cache->owned_from);
}

void cache_set_unexecuted(struct cache *cache, uint64_t ino)
{
    if (cache_is_ours(cache, ino))
        find(cache, ino)->unexecuted = true;
}

bool cache_is_unexecuted(const struct cache *cache, uint64_t ino)
{
    return cache_is_ours(cache, ino) && find(cache, ino)->unexecuted;
}

void cache_make(struct cache *cache, uint64_t ino)
{
    static const uint8_t kinds[] = {OBJECT_DIRENT, OBJECT_XATTR, OBJECT_BLOCK};
    struct cached *inode = need(cache, ino);
    inode->ours = inode->unexecuted = true;
    inode->range_count = 0;
    for (uint32_t i = 0; i < sizeof kinds; i++)
        inode->ranges[inode->range_count++] = (struct cached_range){0, UINT64_MAX, kinds[i]};
}

void cache_lead(struct cache *cache, uint64_t ino, struct led led)
{
    struct cached *inode = need(cache, ino);
    inode->ahead++;
    inode->led = led;
    inode->used = led.order;
}

void cache_follow(struct cache *cache, uint64_t ino)
{
    struct cached *inode = find(cache, ino);
    INVARIANT(inode != NULL && inode->ahead > 0);
    inode->ahead--;
}

bool cache_is_ahead(const struct cache *cache, uint64_t ino)
{
    const struct cached *inode = find(cache, ino);
    return inode && inode->ahead > 0;
}

bool cache_is_newer(const struct cache *cache, uint64_t ino, struct led asked)
{
    const struct cached *inode = find(cache, ino);
    if (!inode)
        return false;
    return asked.sequence ? inode->led.sequence != asked.sequence : asked.order < inode->led.order;
}

void cache_write(struct cache *cache, const struct ws_found *object)
{
    struct cached *inode = need(cache, object->key.ino);
    cache->bytes -= inode->bytes;
    enum cache_taken taken = put_object(inode, object);
    INVARIANT(taken == CACHE_TAKEN); /* K5 */
    cache->bytes += inode->bytes;
    use(cache, inode);
}

struct bytes cache_header(const struct cache *cache, uint64_t ino)
{
    const struct cached *inode = find(cache, ino);
    return inode ? (struct bytes){inode->header, inode->header_len} : (struct bytes){NULL, 0};
}

void cache_set_header(struct cache *cache, uint64_t ino, struct bytes header)
{
    struct cached *inode = need(cache, ino);
    INVARIANT(header.len <= PAGE_BYTES);
    inode->bytes = inode->bytes - inode->header_len + header.len;
    cache->bytes = cache->bytes - inode->header_len + header.len;
    free(inode->header);
    inode->header =
        header.len ? memcpy(allocated(malloc(header.len)), header.data, header.len) : NULL;
    inode->header_len = (uint32_t)header.len;
}

/* --- blocks --- */

static const struct cached_range *range_at(const struct cached *inode, uint8_t kind, uint64_t sub)
{
    for (uint32_t i = 0; i < inode->range_count; i++)
        if (inode->ranges[i].kind == kind && inode->ranges[i].from <= sub &&
            sub <= inode->ranges[i].to)
            return &inode->ranges[i];
    return NULL;
}

/* Ranges of one kind are disjoint, so at most one goes on behind `to`. */
static void cut_ranges(struct cache *cache, struct cached *inode, uint64_t from, uint64_t to)
{
    struct cached_range behind = {.kind = OBJECT_BLOCK};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < inode->range_count; i++) {
        struct cached_range range = inode->ranges[i];
        if (range.kind == OBJECT_BLOCK && range.from <= to && from <= range.to) {
            if (range.to > to)
                behind = (struct cached_range){to + 1, range.to, OBJECT_BLOCK};
            if (range.from >= from)
                continue;
            range.to = from - 1;
        }
        inode->ranges[kept++] = range;
    }
    inode->range_count = kept;
    if (behind.from)
        add_range(cache, inode, behind);
}

static void forget_blocks(struct cache *cache, struct cached *inode, uint64_t from, uint64_t to)
{
    struct cached_object key = {.kind = OBJECT_BLOCK, .sub = from}, *object;
    while ((object = RB_NFIND(cached_objects, &inode->others, &key)) &&
           object->kind == OBJECT_BLOCK && object->sub <= to) {
        inode->bytes -= sizeof *object + object->room;
        cache->bytes -= sizeof *object + object->room;
        remove_object(inode, object);
    }
    cut_ranges(cache, inode, from, to);
}

void cache_forget_data(struct cache *cache, uint64_t ino, uint64_t from, uint64_t to)
{
    struct cached *inode = find(cache, ino);
    if (!inode)
        return;
    if (from == 0)
        cache_set_header(cache, ino, (struct bytes){NULL, 0});
    forget_blocks(cache, inode, from, to);
}

bool cache_has_blocks(const struct cache *cache, uint64_t ino, uint64_t from, uint64_t to)
{
    struct cached *inode = find(cache, ino);
    for (uint64_t block = from; inode && block <= to; block++)
        if (!find_object(inode, OBJECT_BLOCK, block) && !range_at(inode, OBJECT_BLOCK, block))
            return false;
    return inode != NULL;
}

/* K8 */
void cache_take_blocks(struct cache *cache, const struct ws_found *inode,
                       const struct message_block_map *map, uint64_t order)
{
    const uint64_t ino = inode->key.ino;
    struct cached *file = find(cache, ino);
    if (!file || !file->inode || order <= file->after ||
        stamp_compare(file->inode->stamp, inode->version.stamp) != 0)
        return;
    forget_blocks(cache, file, map->from, map->to);
    for (uint32_t i = 0; i < map->count; i++) {
        const struct ws_found block = {
            {OBJECT_BLOCK, ino, map->blocks[i]},
            {.stamp = inode->version.stamp, .present = true, .pages = map->pages[i]}};
        cache_write(cache, &block);
    }
    cache_take_range(cache, &(struct ws_range){OBJECT_BLOCK, ino, map->from, map->to, 0}, order);
}

/* --- giving --- */

static struct ws_found found_of(uint64_t ino, const struct cached_object *object)
{
    return (struct ws_found){.key = {object->kind, ino, object->sub},
                             .version = {.stamp = object->stamp,
                                         .present = object->present,
                                         .pages = object->pages,
                                         .value = {object->value, object->length}}};
}

/* The size of a file without holes says which pages there are: I3 of fs/inode.h. */
static bool reckon_block(const struct inode *inode, uint64_t block, struct object_version *out)
{
    uint64_t end = (inode->size + PAGE_BYTES - 1) / PAGE_BYTES, first = block * BLOCK_PAGES;
    if (inode->pages != end)
        return false;
    if (end > first) {
        uint64_t count = end - first < BLOCK_PAGES ? end - first : BLOCK_PAGES;
        out->present = true;
        out->pages = UINT32_MAX >> (BLOCK_PAGES - count);
    }
    return true;
}

/* K7 */
static bool reckon(const struct cached *inode, struct workspace *ws, const struct object_key *key)
{
    const struct cached_object *object = inode->inode;
    struct object_version version = {0};
    struct inode known;
    bool may =
        object && object->present && (key->kind == OBJECT_BLOCK || key->kind == OBJECT_XATTR);
    if (!may || inode_decode(&ws->arena, key->ino, (struct bytes){object->value, object->length},
                             &known) != OK)
        return false;
    if (key->kind == OBJECT_XATTR ? known.xattr_names > 0
                                  : !reckon_block(&known, key->sub, &version))
        return false;
    version.stamp = object->stamp;
    ws_supply(ws, *key, &version);
    return true;
}

/* K6 */
static bool give_pages(struct workspace *ws, const struct ws_need *need)
{
    static const uint8_t zeros[PAGE_BYTES];
    if (need->key.kind != OBJECT_BLOCK)
        return false;
    for (uint32_t i = 0; i < need->count; i++)
        ws_supply_pages(ws, need->key, need->first + i, 1, zeros);
    return true;
}

static bool give_object(struct cached *inode, struct workspace *ws, const struct object_key *key)
{
    const struct cached_object *object = find_object(inode, key->kind, key->sub);
    struct ws_found found = {.key = *key};
    if (reckon(inode, ws, key))
        return true;
    if (object)
        found = found_of(key->ino, object);
    else if (!range_at(inode, key->kind, key->sub))
        return false;
    ws_supply(ws, *key, &found.version);
    return true;
}

/* From need.from on: as far as the range goes, and at most need.limit. */
static bool give_scan(struct cached *inode, struct workspace *ws, struct ws_need need)
{
    const struct cached_range *range = range_at(inode, need.key.kind, need.from);
    struct cached_object key = {.kind = need.key.kind, .sub = need.from};
    uint32_t count = 0, room = 0;
    struct ws_found *found = NULL;
    if (!range)
        return false;
    if (need.to > range->to)
        need.to = range->to;
    struct cached_object *object = RB_NFIND(cached_objects, &inode->others, &key);
    for (; object && object->kind == key.kind && object->sub <= need.to;
         object = RB_NEXT(cached_objects, &inode->others, object)) {
        if (!object->present)
            continue;
        if (count == need.limit) {
            ws_supply_scan(ws, &need, found, count, true);
            return true;
        }
        if (count == room) {
            struct ws_found *bigger = arena_alloc(&ws->arena, sizeof *found * (2 * room + 32));
            if (count)
                memcpy(bigger, found, sizeof *found * count);
            found = bigger;
            room = 2 * room + 32;
        }
        found[count++] = found_of(inode->ino, object);
    }
    ws_supply_scan(ws, &need, found, count, false);
    return true;
}

bool cache_give(struct cache *cache, struct workspace *ws)
{
    for (uint32_t i = 0; i < ws->need_count; i++) {
        struct ws_need wanted = ws->needs[i];
        struct cached *inode = find(cache, wanted.key.ino);
        if (!inode || inode->doubts)
            return false;
        use(cache, inode);
        if (wanted.type == WS_NEED_PAGES) {
            if (!give_pages(ws, &wanted))
                return false;
            continue;
        }
        if (wanted.type == WS_NEED_SCAN ? !give_scan(inode, ws, wanted)
                                        : !give_object(inode, ws, &wanted.key))
            return false;
    }
    ws_clear_needs(ws);
    return true;
}

/* --- looking --- */

struct bytes cache_inode(const struct cache *cache, uint64_t ino)
{
    const struct cached *cached = find(cache, ino);
    return cached && cached->inode ? found_of(ino, cached->inode).version.value
                                   : (struct bytes){NULL, 0};
}

bool cache_each(const struct cache *cache, bool (*each)(void *ctx, const struct ws_found *object),
                void *ctx)
{
    for (struct cached *inode = cache->oldest; inode; inode = inode->newer) {
        struct ws_found found;
        struct cached_object *object;
        if (inode->doubts)
            continue;
        if (inode->inode) {
            found = found_of(inode->ino, inode->inode);
            if (!each(ctx, &found))
                return false;
        }
        RB_FOREACH(object, cached_objects, &inode->others)
        {
            found = found_of(inode->ino, object);
            if (!each(ctx, &found))
                return false;
        }
    }
    return true;
}

void cache_check(const struct cache *cache)
{
    uint32_t count = 0;
    size_t bytes = 0;
    for (struct cached *inode = cache->oldest; inode; inode = inode->newer) {
        size_t own = sizeof *inode + inode->header_len +
                     sizeof *inode->ranges * (inode->range_room - CACHE_RANGES);
        struct cached_object *object;
        INVARIANT(find(cache, inode->ino) == inode);
        INVARIANT(inode->newer ? inode->newer->older == inode : cache->newest == inode);
        if (inode->inode)
            own += sizeof *object + inode->inode->room;
        RB_FOREACH(object, cached_objects, &inode->others)
        own += sizeof *object + object->room;
        INVARIANT(own == inode->bytes && inode->range_count <= inode->range_room);
        bytes += own;
        count++;
    }
    INVARIANT(count == cache->inodes.count && bytes == cache->bytes);
}
